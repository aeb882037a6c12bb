{{- /* Helm renders files in reverse alphabetical order, so these messages come before the errors of other templates. */ -}}

{{- /* A rolling update from an older version would wait forever for the first pod to become ready. */ -}}
{{- $previous := "0.4.0" -}}
{{- $name := include "tessera.name" . -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $version := dig "metadata" "labels" "app.kubernetes.io/version" $previous $running -}}
{{- if semverCompare (printf "<%s" $previous) $version -}}
{{- $advice := printf "upgrade to chart %s first" $previous -}}
{{- if $running.spec.volumeClaimTemplates -}}
{{- $advice = printf "stop all pods with `kubectl -n %s delete statefulset %s --cascade=foreground`, which keeps their volumes, and run the upgrade again" .Release.Namespace $name -}}
{{- end -}}
{{- fail (printf "%s runs version %s, from which there is no rolling upgrade: %s" $name $version $advice) -}}
{{- end -}}

{{- /* `--reuse-values` also reuses the defaults of the chart that was first installed. */ -}}
{{- range list "apply" "export" "radius" "rbac" "recover" -}}
{{- if not (get $.Values .) -}}
{{- fail (printf "the value `%s` is missing: upgrade with --reset-then-reuse-values instead of --reuse-values" .) -}}
{{- end -}}
{{- end -}}
