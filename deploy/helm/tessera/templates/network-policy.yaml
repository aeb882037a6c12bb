{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "tessera.name" . }}
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "tessera.selector" . | nindent 6 }}
      app.kubernetes.io/component: node
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 7580 }]
      from:
        - podSelector:
            matchLabels:
              {{- include "tessera.selector" . | nindent 14 }}
              app.kubernetes.io/component: node
    - ports: [{ port: 7480 }]
      {{- with .Values.networkPolicy.clients }}
      from:
        # This release's jobs, and nodes that are discovering their cluster.
        - podSelector:
            matchLabels:
              {{- include "tessera.selector" $ | nindent 14 }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- if .Values.radius.enabled }}
    - ports: [{ port: 1812, protocol: UDP }, { port: 2083 }]
      {{- with .Values.radius.sourceRanges }}
      from:
        {{- range . }}
        - ipBlock: { cidr: {{ quote . }} }
        {{- end }}
      {{- end }}
    {{- end }}
{{- end }}
