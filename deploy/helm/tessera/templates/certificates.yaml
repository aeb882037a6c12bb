{{- $name := include "tessera.name" . -}}
{{- if .Values.keys.certManager.enabled }}
{{- $issuer := .Values.keys.certManager.issuerRef }}
{{- if not $issuer }}
{{- $issuer = dict "kind" "Issuer" "name" (printf "%s-self-signed" $name) }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self-signed
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
spec:
  selfSigned: {}
---
{{- end }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-ca
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  secretName: {{ $name }}-ca
  commonName: {{ $name }} cluster
  isCA: true
  usages: [cert sign, crl sign]
  duration: 87600h
  privateKey: { algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Never }
  issuerRef:
    {{- toYaml $issuer | nindent 4 }}
{{- end }}
{{- if eq .Values.http.tls.mode "certManager" }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-https
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
spec:
  secretName: {{ $name }}-https
  dnsNames:
    {{- include "tessera.required" (list .Values.http.tls.hosts "http.tls.hosts is required when http.tls.mode is certManager; list the host names that clients use") | nindent 4 }}
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  issuerRef:
    {{- include "tessera.required" (list .Values.http.tls.issuerRef "http.tls.issuerRef is required when http.tls.mode is certManager; set it to the certificate's issuer") | nindent 4 }}
{{- end }}
