# `helm test`: checks that every node responds and that the cluster has a quorum.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "tessera.name" . }}-test
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
    app.kubernetes.io/component: test
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  # Retry, because followers that started together may not reach each other until the DNS cache expires.
  activeDeadlineSeconds: 120
  {{- include "tessera.job" (dict "root" . "command" (list "cluster" "compare") "restartPolicy" "OnFailure") | nindent 2 }}
