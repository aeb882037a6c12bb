{{- /*
Generated once; `lookup` finds the Secrets again on upgrade. Without cluster access (`helm template`, GitOps) new ones would
be rendered, so `immutable` stops Kubernetes from replacing the cluster key, without which all data is unusable.
*/ -}}
{{- $labels := include "tessera.labels" . -}}
{{- if not .Values.keys.existingSecret }}
{{- $name := include "tessera.keysSecret" . }}
{{- $data := (lookup "v1" "Secret" .Release.Namespace $name).data }}
{{- if not $data }}
{{- $caKey := genPrivateKey "ecdsa" }}
{{- $id := uuidv4 }}
{{- $ca := genCAWithKey (printf "Tessera cluster %s" $id) 3650 $caKey }}
{{- $key := printf "tessera-cluster-key 1\nactive 1\nkey 1 %x\n" (randBytes 32 | b64dec) }}
{{- $data = dict "cluster-id" (b64enc $id) "cluster.key" (b64enc $key) }}
{{- if not .Values.keys.certManager.enabled }}
{{- $data = merge $data (dict "ca.pem" (b64enc $ca.Cert) "ca-key.pem" (b64enc $caKey)) }}
{{- end }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels:
    {{- $labels | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
immutable: true
type: Opaque
data:
  {{- toYaml $data | nindent 2 }}
{{- if and (include "tessera.gatewayTrust" .) (not .Values.gateway.caConfigMap) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "tessera.gatewayTrust" . }}
  labels:
    {{- $labels | nindent 4 }}
immutable: true
data:
  ca.crt: {{ index $data "ca.pem" | b64dec | toJson }}
{{- end }}
{{- end }}
{{- if not .Values.admin.existingSecret }}
{{- $name := include "tessera.adminSecret" . }}
{{- $data := (lookup "v1" "Secret" .Release.Namespace $name).data }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels:
    {{- $labels | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
type: kubernetes.io/basic-auth
data:
  username: {{ b64enc .Values.admin.user }}
  password: {{ default (b64enc (randAlphaNum 24)) $data.password }}
{{- end }}
{{- if and .Values.backup.enabled (not .Values.backup.existingSecret) }}
{{- $name := include "tessera.backupSecret" . }}
{{- $data := (lookup "v1" "Secret" .Release.Namespace $name).data }}
{{- $key := printf "tessera-backup-key 1\n%x\n" (randBytes 32 | b64dec) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels:
    {{- $labels | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
immutable: true
type: Opaque
data:
  backup.key: {{ default (b64enc $key) (index (default dict $data) "backup.key") }}
{{- end }}
