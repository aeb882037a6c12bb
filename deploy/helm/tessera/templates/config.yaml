apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "tessera.name" . }}
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
data:
  node.toml: |
    {{- include "tessera.config" (dict "root" . "join" (splitList "," (include "tessera.peers" .))) | trim | nindent 4 }}
  # Running nodes reread this list, so that the leader can remove voters whose pods were scaled away without the job.
  voters: {{ include "tessera.peers" . | quote }}
{{- with .Values.files }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "tessera.name" $ }}-files
  labels:
    {{- include "tessera.labels" $ | nindent 4 }}
data:
  {{- toYaml . | nindent 2 }}
{{- end }}
