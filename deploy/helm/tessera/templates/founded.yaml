{{- /*
A marker that outlives the volumes and records that this release has had a cluster. While it exists, no pod creates a new
cluster, whatever data is lost; pods keep looking for the old one, so the operator notices. The first pod creates the marker
before it creates the cluster (`provision --mark`). An upgrade replaces it with one that works without the Kubernetes API
and with versions that predate the marker. It is a hook because `helm rollback` reverts all other resources.
*/ -}}
{{- $name := include "tessera.name" . -}}
{{- $mark := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-founded" $name) -}}
{{- $ready := int (dig "status" "readyReplicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace $name)) -}}
{{- $heeded := dig "data" "TESSERA_CLUSTER_JOIN" "" $mark -}}
{{- $new := and .Release.IsUpgrade .Values.persistence.enabled (not $heeded) (gt $ready 0) -}}
{{- $old := and .Release.IsInstall $mark -}}
{{- if or $new $old }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-founded
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
  annotations:
    {{- if $old }}
    # Deletes the marker left by an uninstalled release.
    helm.sh/hook: pre-install
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    {{- else }}
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
    {{- end }}
data:
  # Only the first host in this list may create a cluster, and this host is none of the pods.
  TESSERA_CLUSTER_JOIN: the-former-cluster.invalid:7580
{{- end }}
