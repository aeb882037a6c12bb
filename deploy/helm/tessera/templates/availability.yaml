{{- /* A single node has no quorum to protect; with two nodes, both are required. */ -}}
{{- if gt (int .Values.replicas) 1 }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "tessera.name" . }}
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
spec:
  # Evict one pod at a time, so that a five-node cluster can still tolerate a failure.
  maxUnavailable: {{ ternary 1 0 (ge (int .Values.replicas) 3) }}
  # A pod that cannot start must not block draining its host.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "tessera.selector" . | nindent 6 }}
      app.kubernetes.io/component: node
{{- end }}
