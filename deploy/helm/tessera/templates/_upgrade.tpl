{{/*
Fails an upgrade that would lose quorum. Kubernetes restarts pods from the highest ordinal down, waiting only for the higher
ones to be ready and ignoring the lower ones. Takes a dict with `root` and `pods`, the checksum of the new pod template.
*/}}
{{- define "tessera.checkUpgrade" -}}
{{- $root := .root -}}
{{- $name := include "tessera.name" $root -}}
{{- $running := lookup "apps/v1" "StatefulSet" $root.Release.Namespace $name -}}
{{- $replicas := int (dig "spec" "replicas" 0 $running) -}}
{{- $ready := int (dig "status" "readyReplicas" 0 $running) -}}
{{- $majority := int (add (div $replicas 2) 1) -}}
{{- $restarts := ne .pods (dig "metadata" "annotations" "tessera/pods" "" $running) -}}
{{- if and $restarts (lt $ready $replicas) (ge $ready $majority) (not $root.Values.upgradeWhileDegraded) -}}
{{- $down := list -}}
{{- $below := list -}}
{{- range $ordinal := until $replicas -}}
{{- $pod := printf "%s-%d" $name $ordinal -}}
{{- $isReady := false -}}
{{- range dig "status" "conditions" list (lookup "v1" "Pod" $root.Release.Namespace $pod) -}}
{{- if and (eq .type "Ready") (eq .status "True") }}{{ $isReady = true }}{{ end -}}
{{- end -}}
{{- if $isReady }}{{ $below = $down }}{{ else }}{{ $down = append $down $pod }}{{ end -}}
{{- end -}}
{{- if and $below (lt (int (sub (sub $replicas 1) (len $below))) $majority) -}}
{{- fail (printf "%s not ready: restarting another pod would lose quorum and fail all logins. Fix or delete the unready pod first, or set upgradeWhileDegraded=true" (join ", " $below)) -}}
{{- end -}}
{{- end -}}
{{- end -}}
