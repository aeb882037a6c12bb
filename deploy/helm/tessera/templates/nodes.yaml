{{- $name := include "tessera.name" . -}}
{{- $tls := .Values.http.tls -}}
{{- $restore := .Values.restore -}}
{{- if and $restore.file (gt (int .Values.replicas) 1) }}{{ fail "restore.file requires replicas=1; scale up after the restore" }}{{ end -}}
{{- if and $restore.file (not (and $restore.claim $restore.keySecret)) }}{{ fail "restore.file requires both restore.claim and restore.keySecret" }}{{ end -}}
{{- if and (eq $tls.mode "secret") (not $tls.secretName) }}{{ fail "http.tls.secretName is required when http.tls.mode is secret; set it to the Secret with the certificate" }}{{ end -}}
{{- with .Values.recover.pod -}}
{{- $names := list -}}
{{- range until (int $.Values.replicas) }}{{ $names = append $names (printf "%s-%d" $name .) }}{{ end -}}
{{- if not (has . $names) }}{{ fail (printf "recover.pod must be one of %s" (join ", " $names)) }}{{ end -}}
{{- if or $restore.file (not $.Values.keys.existingSecret) }}{{ fail "recover.pod requires keys.existingSecret with a new cluster ID, and excludes restore.file" }}{{ end -}}
{{- end -}}
{{- $pods := include "tessera.pods" . -}}
{{- $print := sha256sum $pods -}}
{{- include "tessera.checkUpgrade" (dict "root" . "pods" $print) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
  annotations:
    # Lets the next upgrade detect whether it will restart the pods.
    tessera/pods: {{ $print }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # The initial nodes must reach each other to confirm that no cluster exists yet.
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  minReadySeconds: 3
  {{- if .Values.persistence.enabled }}
  # `kubectl scale` deletes pods whose nodes are still cluster members. They need their data when they return.
  persistentVolumeClaimRetentionPolicy: { whenScaled: Retain, whenDeleted: Retain }
  {{- end }}
  selector:
    matchLabels:
      {{- include "tessera.selector" . | nindent 6 }}
      app.kubernetes.io/component: node
  template:
    {{- $pods | nindent 4 }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          {{- include "tessera.selector" . | nindent 10 }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: { requests: { storage: {{ .Values.persistence.size }} } }
  {{- end }}
