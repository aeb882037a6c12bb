{{- /* Applies a configuration file. */ -}}
{{- $apply := .Values.apply -}}
{{- $name := printf "%s-apply" (include "tessera.name" .) -}}
{{- if $apply.file }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
data:
  tessera.toml: {{ toJson $apply.file }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # Retries cover a node that restarts during the upgrade, and the wait for the first node that knows a new API key.
  # They are safe, because applying twice changes nothing.
  backoffLimit: 4
  activeDeadlineSeconds: 900
  template:
    metadata:
      labels:
        {{- include "tessera.selector" . | nindent 8 }}
        app.kubernetes.io/component: apply
    spec:
      {{- /* Without `--wait`, Helm starts this job before any node is ready. */ -}}
      {{- $command := list "config" "apply" "/etc/tessera/tessera.toml" "--connect-retry=600" }}
      {{- if $apply.prune }}{{ $command = append $command "--prune" }}{{ end }}
      {{- $sources := list (dict "configMap" (dict "name" $name)) }}
      {{- range $apply.secrets }}{{ $sources = append $sources (dict "secret" (dict "name" .)) }}{{ end }}
      {{- $mounts := list (dict "name" "apply" "mountPath" "/etc/tessera" "readOnly" true) }}
      {{- $volumes := list (dict "name" "apply" "projected" (dict "defaultMode" 288 "sources" $sources)) }}
      {{- include "tessera.job" (dict "root" . "command" $command "mounts" $mounts "volumes" $volumes) | nindent 6 }}
{{- end }}
