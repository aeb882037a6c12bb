{{- /*
Tells surplus nodes to leave the cluster when their pods are deleted, because a dead member still counts towards the quorum.
If Helm fails after this job, no pod is deleted, so the running nodes keep voting.
A rollback runs the job of the target revision, which could not know whether the job would be needed. So if no node
responds, the job itself decides what to do from the previous configuration, which is still in place.
*/ -}}
{{- $name := include "tessera.name" . -}}
{{- $job := .Values.scaleDown.job -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- /* Include the previous revision's nodes: `kubectl scale` leaves them in the cluster. */ -}}
{{- $config := lookup "v1" "ConfigMap" .Release.Namespace $name -}}
{{- $last := dig "data" "node.toml" "" $config -}}
{{- $nodes := max (dig "spec" "replicas" 0 $running) (len (regexFindAll (printf "%s-nodes[.]" $name) $last -1)) -}}
{{- $fewer := and $running (gt (int $nodes) (int .Values.replicas)) -}}
{{- if and $fewer (ne $job "never") (eq (int (dig "spec" "replicas" 0 $running)) 0) -}}
{{- fail (printf "%s is scaled to 0 but its cluster still has %d members, and any that do not return would keep counting towards the quorum. Upgrade with `--set replicas=%d --wait` first, or set scaleDown.job=never" $name (int $nodes) (int $nodes)) -}}
{{- end -}}
{{- if and $fewer (ne $job "never") -}}
{{- include "tessera.checkVolumes" (dict "persistence" .Values.persistence "running" $running) -}}
{{- if not (hasPrefix "3." (trimPrefix "v" .Capabilities.HelmVersion.Version)) -}}
{{- range list $running $config }}{{ include "tessera.checkFieldOwners" . }}{{ end -}}
{{- end -}}
{{- end -}}
{{- $events := list -}}
{{- if or (eq $job "always") (and $fewer (eq $job "auto")) }}{{ $events = append $events "pre-upgrade" }}{{ end -}}
{{- /* Helm never rolls back manifests that were rendered without cluster access (`helm template`). */ -}}
{{- if or (eq $job "always") (and (eq $job "auto") (.Capabilities.APIVersions.Has "v1/Pod")) }}{{ $events = append $events "pre-rollback" }}{{ end -}}
{{- if $events }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-scale-down
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ join "," $events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 2
  activeDeadlineSeconds: 600
  template:
    metadata:
      labels:
        {{- include "tessera.selector" . | nindent 8 }}
        app.kubernetes.io/component: scale-down
    spec:
      {{- $command := list "cluster" "shrink" "--on-stop" (printf "--keep=%s" (include "tessera.peers" .)) "--until-now=/etc/tessera/node.toml" }}
      {{- $mounts := list (dict "name" "config" "mountPath" "/etc/tessera" "readOnly" true) }}
      {{- $volumes := list (dict "name" "config" "configMap" (dict "name" $name "optional" true)) }}
      {{- /* GitOps tools also run this job before the first install, when cert-manager has not issued the CA yet. */ -}}
      {{- include "tessera.job" (dict "root" . "command" $command "mounts" $mounts "volumes" $volumes "early" true) | nindent 6 }}
{{- end }}
