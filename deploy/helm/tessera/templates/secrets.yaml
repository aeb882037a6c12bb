{{- /*
Generated once; `lookup` finds the Secrets again on upgrade. Without cluster access (`helm template`, GitOps) new ones would
be rendered, so `immutable` stops Kubernetes from replacing the keys and the password that are in use.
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
    argocd.argoproj.io/sync-options: Prune=false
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
{{- /* An existing Secret keeps its type, which cannot change. A mutable one stays mutable, or a rollback would fail. */}}
{{- $secret := lookup "v1" "Secret" .Release.Namespace $name | default (dict "type" "Opaque" "immutable" true) }}
{{- $user := b64enc .Values.admin.user }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels:
    {{- $labels | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
{{- if $secret.immutable }}
{{- $user = dig "data" "username" $user $secret }}
immutable: true
{{- end }}
type: {{ $secret.type }}
data:
  username: {{ $user }}
  password: {{ dig "data" "password" (b64enc (randAlphaNum 24)) $secret }}
{{- end }}
{{- if not (.Values.jobs).existingSecret }}
{{- $name := include "tessera.apiKeySecret" . }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels:
    {{- $labels | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
immutable: true
type: Opaque
data:
  api-key: {{ lookup "v1" "Secret" .Release.Namespace $name | dig "data" "api-key" (printf "tsk.chart-jobs.%s" (randAlphaNum 43) | b64enc) }}
{{- end }}
{{- if and (include "tessera.hasBackups" .) (not .Values.backup.existingSecret) }}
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
    argocd.argoproj.io/sync-options: Prune=false
immutable: true
type: Opaque
data:
  backup.key: {{ default (b64enc $key) (index (default dict $data) "backup.key") }}
{{- end }}
