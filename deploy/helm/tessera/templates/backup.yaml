{{- define "tessera.backupJob" -}}
{{- $root := .root -}}
backoffLimit: 5
template:
  metadata:
    labels:
      {{- include "tessera.selector" $root | nindent 6 }}
      app.kubernetes.io/component: backup
  spec:
    {{- $command := list "backup" "create" "/var/backups/tessera" (printf "--keep=%v" $root.Values.backup.keep) "--backup-key=/run/secrets/backup/backup.key" }}
    {{- $mounts := list (dict "name" "backups" "mountPath" "/var/backups/tessera") (dict "name" "backup-key" "mountPath" "/run/secrets/backup" "readOnly" true) }}
    {{- $key := dict "name" "backup-key" "secret" (dict "secretName" (include "tessera.backupSecret" $root) "defaultMode" 288) }}
    {{- $volumes := list (dict "name" "backups" "persistentVolumeClaim" (dict "claimName" .claim)) $key }}
    {{- include "tessera.job" (dict "root" $root "command" (concat $command .options) "mounts" $mounts "volumes" $volumes) | nindent 4 }}
{{- end -}}

{{- if include "tessera.hasBackups" . }}
{{- $name := include "tessera.name" . }}
{{- $claim := default (printf "%s-backups" $name) .Values.backup.existingClaim }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  jobTemplate:
    spec:
      {{- include "tessera.backupJob" (dict "root" . "claim" $claim "options" list) | nindent 6 }}
---
{{- /*
The first backup. Its pod also binds the volume, for which `helm --wait` would otherwise wait until the night. A job cannot be
changed, so its name follows its contents.
*/}}
{{- $first := include "tessera.backupJob" (dict "root" . "claim" $claim "options" (list "--connect-retry=600")) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-first-backup-{{ sha256sum $first | trunc 8 }}
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
    app.kubernetes.io/component: first-backup
spec:
  {{- $first | nindent 2 }}
{{- if not .Values.backup.existingClaim }}
{{- /*
A claim's class cannot change, so keep the one that the chart asked for. Naming a default that Kubernetes has filled in
would make a rollback try to remove it.
*/}}
{{- $existing := lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim }}
{{- $class := ternary .Values.persistence.storageClass (dig "metadata" "annotations" "tessera/storage-class" "" $existing) (empty $existing) }}
{{- $class = default $class .Values.backup.storageClass }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $claim }}
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    tessera/storage-class: {{ quote $class }}
spec:
  accessModes: [ReadWriteOnce]
  {{- with $class }}
  storageClassName: {{ . }}
  {{- end }}
  resources: { requests: { storage: {{ .Values.backup.size }} } }
{{- end }}
{{- end }}
