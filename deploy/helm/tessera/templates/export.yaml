{{- /* Reads a stopped pod's volume, so it needs neither a quorum nor an administrator. */ -}}
{{- with .Values.export.pod }}
{{- if not (include "tessera.hasBackups" $) }}{{ fail "export.pod requires backup.enabled, whose key and volume it uses" }}{{ end }}
{{- $pod := . }}
{{- $name := include "tessera.name" $ }}
{{- $wrap := include "tessera.keyWrap" $ | fromYaml }}
{{- $backup := list "backup" "create" "/var/backups/tessera/$(POD_NAME).backup" "--backup-key=/run/secrets/backup/backup.key" }}
{{- $audit := list "audit" "export" "/var/backups/tessera/$(POD_NAME).jsonl" }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-export
  labels:
    {{- include "tessera.labels" $ | nindent 4 }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        {{- include "tessera.selector" $ | nindent 8 }}
        app.kubernetes.io/component: export
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with $.Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      tolerations: {{ toJson $.Values.tolerations }}
      securityContext:
        {{- include "tessera.podSecurity" $ | nindent 8 }}
      # One after the other, because each command locks the data directory.
      {{- range $field, $command := dict "initContainers" $backup "containers" $audit }}
      {{ $field }}:
        - name: {{ first $command }}
          image: {{ include "tessera.image" $ }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          command: {{ concat (list "/usr/bin/tessera") $command (list "--config=/etc/tessera/node.toml") | toJson }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: TESSERA_CLUSTER_ID
              valueFrom: { secretKeyRef: { name: {{ include "tessera.keysSecret" $ }}, key: cluster-id } }
            - name: TESSERA_CLUSTER_ADVERTISE
              value: {{ $pod }}.{{ $name }}-nodes.{{ include "tessera.domain" $ }}:7580
            {{- with $wrap.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          securityContext:
            {{- include "tessera.containerSecurity" $ | nindent 12 }}
          resources: {{ toJson $.Values.resources }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/tessera }
            - { name: config, mountPath: /etc/tessera, readOnly: true }
            - { name: keys, mountPath: /run/secrets/tessera, readOnly: true }
            - { name: backups, mountPath: /var/backups/tessera }
            - { name: backup-key, mountPath: /run/secrets/backup, readOnly: true }
            {{- with $wrap.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      {{- end }}
      volumes:
        - name: data
          persistentVolumeClaim: { claimName: data-{{ $pod }} }
        - name: config
          configMap: { name: {{ $name }} }
        - {{- include "tessera.keysVolume" $ | nindent 10 }}
        - name: backups
          persistentVolumeClaim: { claimName: {{ default (printf "%s-backups" $name) $.Values.backup.existingClaim }} }
        - name: backup-key
          secret: { secretName: {{ include "tessera.backupSecret" $ }}, defaultMode: 0440 }
        {{- with $wrap.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
