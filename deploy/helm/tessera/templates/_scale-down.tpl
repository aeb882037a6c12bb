{{/*
The scale-down job runs before Helm applies anything. It immediately removes nodes that are unreachable, or too old to defer their
removal. These checks therefore stop an upgrade that is bound to fail before the job runs.
*/}}

{{/*
Fails if server-side apply, which Helm 4 uses, would conflict with a manual change such as `kubectl scale`. Takes the live
StatefulSet or ConfigMap. Flux's helm-controller overrides conflicts, so it is exempt.
*/}}
{{- define "tessera.checkFieldOwners" -}}
{{- $entries := dig "metadata" "managedFields" list . -}}
{{- $helm := "" -}}
{{- range $entries -}}
{{- if and (eq .operation "Apply") (hasPrefix "helm" .manager) (ne .manager "helm-controller") }}{{ $helm = .manager }}{{ end -}}
{{- end -}}
{{- range $index, $entry := $entries -}}
{{- $spec := dig "fieldsV1" "f:spec" dict $entry -}}
{{- $conflicts := or (hasKey $spec "f:replicas") (dig "f:template" "f:spec" dict $spec) (dig "fieldsV1" "f:data" dict $entry) -}}
{{- if and $helm $conflicts (ne $entry.manager $helm) -}}
{{- $path := printf "/metadata/managedFields/%d" $index -}}
{{- $patch := list (dict "op" "test" "path" (printf "%s/manager" $path) "value" $entry.manager) (dict "op" "remove" "path" $path) -}}
{{- fail (printf "no nodes removed: %s has changed %s %s, so the upgrade could fail with a conflict after removing nodes. Return the changed fields to Helm with `kubectl -n %s patch %s %s --type=json -p '%s'`, then upgrade again" $entry.manager $.kind $.metadata.name $.metadata.namespace (lower $.kind) $.metadata.name (toJson $patch)) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Fails if the volume claim template would change, which Kubernetes forbids. Takes a dict with `persistence` and `running`. */}}
{{- define "tessera.checkVolumes" -}}
{{- $old := list -}}
{{- range dig "spec" "volumeClaimTemplates" list .running -}}
{{- $old = list (default "" .spec.storageClassName) (include "tessera.bytes" .spec.resources.requests.storage) -}}
{{- end -}}
{{- $new := list -}}
{{- if .persistence.enabled -}}
{{- $new = list (default "" .persistence.storageClass) (include "tessera.bytes" .persistence.size) -}}
{{- end -}}
{{- if ne (toJson $old) (toJson $new) -}}
{{- fail "no nodes removed: Kubernetes would reject the change to `persistence`. Reduce `replicas` in a separate upgrade; see \"Larger volumes\" in docs/operations/kubernetes.md" -}}
{{- end -}}
{{- end -}}

{{/* Converts a quantity to bytes. Kubernetes normalises quantities, for example 1.5Gi to 1536Mi. */}}
{{- define "tessera.bytes" -}}
{{- $units := dict "m" 0.001 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[A-Za-z]*$" .)) | int64 -}}
{{- end -}}
