{{- /*
A marker outlives the volumes and records that this release has had a cluster. While it exists, no pod creates a new
cluster, whatever data is lost; pods keep looking for the old one, so the operator notices. The first pod creates the marker
before it creates the cluster (`provision --mark`). This hook deletes the marker left by an uninstalled release.
*/ -}}
{{- $name := printf "%s-founded" (include "tessera.name" .) -}}
{{- if and .Release.IsInstall (lookup "v1" "ConfigMap" .Release.Namespace $name) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  # Only the first host in this list may create a cluster, and this host is none of the pods.
  TESSERA_CLUSTER_JOIN: the-former-cluster.invalid:7580
{{- end }}
