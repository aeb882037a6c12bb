{{- $name := include "tessera.name" . -}}
{{- if .Values.monitoring.serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # Scrape every node, including those that are not ready.
  selector:
    matchLabels:
      {{- include "tessera.selector" . | nindent 6 }}
      app.kubernetes.io/component: node
  # The alert rules expect the job name `tessera`.
  jobLabel: app.kubernetes.io/name
  endpoints:
    - port: clients
      path: /metrics
      interval: 15s
      scheme: {{ include "tessera.scheme" . }}
      # The label for the port name would otherwise shadow a metric label with the same name.
      relabelings: [{ action: labeldrop, regex: endpoint }]
      {{- if ne .Values.http.tls.mode "off" }}
      tlsConfig:
        serverName: {{ $name }}.{{ include "tessera.domain" . }}
        ca:
          secret:
            {{- if .Values.keys.certManager.enabled }}
            { name: {{ $name }}-ca, key: tls.crt }
            {{- else }}
            { name: {{ include "tessera.keysSecret" . }}, key: ca.pem }
            {{- end }}
      {{- end }}
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- .Files.Get "files/alerts.yml" | trim | nindent 2 }}
    # Alerts for this release that are based on Kubernetes state.
    - name: {{ $name }}-kubernetes
      rules:
        - alert: TesseraGone
          expr: absent(up{job="tessera", namespace="{{ .Release.Namespace }}", service="{{ $name }}-nodes"})
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "{{ $name }} in {{ .Release.Namespace }} has no pods"
            description: "The StatefulSet was scaled to 0, or no pod can be scheduled."
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
    grafana_dashboard: "1"
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
data:
  tessera.json: |
    {{- .Files.Get "files/grafana-dashboard.json" | nindent 4 }}
{{- end }}
