{{- /*
Lets `provision` create the ConfigMap that marks the cluster as existing, and read who created it. RBAC cannot restrict
`create` to one name. The server container gets no token.
*/ -}}
{{- if and .Values.persistence.enabled (dig "create" true (default dict .Values.rbac)) }}
{{- $name := include "tessera.name" . -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
  annotations:
    # Keep the account after a rollback to a chart that has none. Pods still refer to it, because Kubernetes copies the name
    # to the deprecated `serviceAccount` field and back, and they could not be created without it.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
rules:
  - { apiGroups: [""], resources: [configmaps], verbs: [create] }
  - { apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}-founded], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects: [{ kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace }} }]
{{- end }}
