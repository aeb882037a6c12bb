{{- $tls := ne .Values.http.tls.mode "off" -}}
# The client Service, which routes to ready nodes.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "tessera.name" . }}
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- if ne .Values.service.type "ClusterIP" }}
  # Policies and the audit log need the clients' real addresses.
  externalTrafficPolicy: Local
  {{- end }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  selector:
    {{- include "tessera.selector" . | nindent 4 }}
    app.kubernetes.io/component: node
  ports:
    - name: {{ include "tessera.scheme" . }}
      port: {{ include "tessera.port" . }}
      targetPort: clients
      appProtocol: {{ include "tessera.scheme" . }}
---
# The headless Service. It includes unready nodes, because nodes must find each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "tessera.name" . }}-nodes
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
    app.kubernetes.io/component: node
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "tessera.selector" . | nindent 4 }}
    app.kubernetes.io/component: node
  ports:
    - { name: clients, port: 7480, targetPort: clients, appProtocol: {{ include "tessera.scheme" . }} }
    - { name: cluster, port: 7580, targetPort: cluster }
