{{- if .Values.radius.enabled }}
{{- $type := .Values.radius.type | default "LoadBalancer" }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "tessera.name" . }}-radius
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
  {{- with .Values.radius.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $type }}
  {{- if ne $type "ClusterIP" }}
  # Preserve source addresses, which identify RADIUS clients.
  externalTrafficPolicy: Local
  {{- end }}
  {{- if and (eq $type "LoadBalancer") .Values.radius.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson .Values.radius.sourceRanges }}
  {{- end }}
  selector:
    {{- include "tessera.selector" . | nindent 4 }}
    app.kubernetes.io/component: node
  ports:
    - { name: radius, port: 1812, protocol: UDP, targetPort: radius }
    # A node serves accounting on its login port.
    - { name: accounting, port: 1813, protocol: UDP, targetPort: radius }
    {{- if .Values.radius.clientCaFile }}
    - { name: radsec, port: 2083, targetPort: radsec }
    {{- end }}
{{- end }}
