{{/* The StatefulSet's pod template. Any change to it restarts the pods. */}}
{{- define "tessera.pods" -}}
{{- $name := include "tessera.name" . -}}
{{- $scheme := include "tessera.scheme" . -}}
{{- $tls := .Values.http.tls -}}
{{- $mounted := or (eq $tls.mode "secret") (eq $tls.mode "certManager") -}}
{{- $restore := .Values.restore -}}
{{- $wrap := include "tessera.keyWrap" . | fromYaml -}}
{{- $recover := .Values.recover -}}
{{- $readsData := or $restore.file $recover.pod -}}
{{- $account := and .Values.persistence.enabled .Values.rbac.create -}}
{{- $hosts := list $name (printf "%s.%s" $name .Release.Namespace) (printf "%s.%s.svc" $name .Release.Namespace) (printf "%s.%s" $name (include "tessera.domain" .)) "localhost" "127.0.0.1" -}}
metadata:
  labels:
    {{- include "tessera.labels" . | nindent 4 }}
    app.kubernetes.io/component: node
  annotations:
    # Excludes the node list, which matters only to new nodes, so that scaling restarts no pods.
    checksum/config: {{ include "tessera.config" (dict "root" . "join" list) | sha256sum }}
    {{- with .Values.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # Always set this: if omitted, Kubernetes keeps the previous value.
  serviceAccountName: {{ ternary $name "default" $account }}
  # Only the `provision` container gets the service account token.
  automountServiceAccountToken: false
  enableServiceLinks: false
  # On SIGTERM the server transfers leadership and drains its clients. The last requests may take as long as the commit
  # timeout. During a scale-down, the server then needs up to 120 s to leave the cluster.
  {{- $commit := divf (dig "cluster" "commit_timeout_ms" 5000 .Values.config) 1000 | ceil }}
  terminationGracePeriodSeconds: {{ add (dig "http" "drain_seconds" .Values.http.drainSeconds .Values.config) $commit 120 15 }}
  {{- with .Values.priorityClassName }}
  priorityClassName: {{ . }}
  {{- end }}
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ . }}
    {{- end }}
  {{- end }}
  securityContext:
    {{- include "tessera.podSecurity" . | nindent 4 }}
  affinity:
    podAntiAffinity:
      {{- if eq .Values.antiAffinity "hard" }}
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels:
              {{- include "tessera.selector" . | nindent 14 }}
              app.kubernetes.io/component: node
      {{- else }}
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels:
                {{- include "tessera.selector" . | nindent 16 }}
                app.kubernetes.io/component: node
      {{- end }}
  {{- with .Values.spreadOver }}
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: {{ . }}
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels:
          {{- include "tessera.selector" $ | nindent 10 }}
          app.kubernetes.io/component: node
  {{- end }}
  {{- with .Values.nodeSelector }}
  nodeSelector:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.tolerations }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  initContainers:
    # Only this container gets the CA's private key; the server does not need it.
    - name: provision
      image: {{ include "tessera.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command:
        - /usr/bin/tessera
        - cluster
        - provision
        - --config=/etc/tessera/node.toml
        - --ca-key=/run/secrets/ca/ca-key.pem
        - --ca=/run/secrets/tessera/ca.pem
        - --host={{ concat $hosts $tls.hosts | join "," }}
        {{- if .Values.persistence.enabled }}
        - --mark={{ $name }}-founded
        {{- end }}
        {{- if $restore.file }}
        - --restore=/var/backups/tessera/{{ $restore.file }}
        - --backup-key=/run/secrets/backup/backup.key
        - --advance-counters={{ $restore.advanceCounters }}
        {{- end }}
        {{- with $recover.pod }}
        - --recover={{ . }}
        - --advance-counters={{ $recover.advanceCounters }}
        {{- end }}
      # The marker's contents, as a fallback if the Kubernetes API is unavailable; see founded.yaml.
      envFrom: [{ configMapRef: { name: {{ $name }}-founded, optional: true } }]
      env:
        - name: POD_NAME
          valueFrom: { fieldRef: { fieldPath: metadata.name } }
        - name: TESSERA_NODE_NAME
          value: $(POD_NAME)
        - name: TESSERA_CLUSTER_ID
          valueFrom: { secretKeyRef: { name: {{ include "tessera.keysSecret" . }}, key: cluster-id } }
        - name: TESSERA_CLUSTER_ADVERTISE
          value: $(POD_NAME).{{ $name }}-nodes.{{ include "tessera.domain" . }}:7580
        {{- include "tessera.clientEnv" (dict "root" .) | nindent 8 }}
        # For a pod that must join before any node has stored a new API key.
        {{- include "tessera.adminEnv" . | nindent 8 }}
        {{- with and $readsData $wrap.env }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      securityContext:
        {{- include "tessera.containerSecurity" . | nindent 8 }}
      resources:
        {{- if $readsData }}
        # Restoring loads the backup's whole state into memory.
        {{- toYaml .Values.resources | nindent 8 }}
        {{- else }}
        requests: { cpu: 50m, memory: 64Mi }
        limits: { memory: 256Mi }
        {{- end }}
      volumeMounts:
        - { name: data, mountPath: /var/lib/tessera }
        - { name: config, mountPath: /etc/tessera, readOnly: true }
        - { name: keys, mountPath: /run/secrets/tessera, readOnly: true }
        - { name: ca-key, mountPath: /run/secrets/ca, readOnly: true }
        {{- if $account }}
        - { name: account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
        {{- end }}
        {{- if $restore.file }}
        - { name: backups, mountPath: /var/backups/tessera, readOnly: true }
        - { name: backup-key, mountPath: /run/secrets/backup, readOnly: true }
        {{- end }}
        {{- with and $readsData $wrap.volumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  containers:
    - name: tessera
      image: {{ include "tessera.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [/usr/bin/tessera, server, --config=/etc/tessera/node.toml]
      env:
        - name: POD_NAME
          valueFrom: { fieldRef: { fieldPath: metadata.name } }
        - name: TESSERA_NODE_NAME
          value: $(POD_NAME)
        - name: TESSERA_CLUSTER_ID
          valueFrom: { secretKeyRef: { name: {{ include "tessera.keysSecret" . }}, key: cluster-id } }
        - name: TESSERA_CLUSTER_ADVERTISE
          value: $(POD_NAME).{{ $name }}-nodes.{{ include "tessera.domain" . }}:7580
        - name: TESSERA_CLUSTER_VOTERS_FILE
          value: /etc/tessera/voters
        {{- with .Values.zoneLabel }}
        - name: TESSERA_NODE_ZONE
          valueFrom: { fieldRef: { fieldPath: "metadata.labels['{{ . }}']" } }
        {{- end }}
        {{- include "tessera.adminEnv" . | nindent 8 }}
        - name: TESSERA_ADMIN_API_KEY
          valueFrom: { secretKeyRef: { name: {{ include "tessera.apiKeySecret" . }}, key: api-key } }
        {{- if .Values.apply.file }}
        # A file can define event sinks, which read the audit log.
        - { name: TESSERA_ADMIN_API_KEY_SCOPES, value: "cluster,system,audit:read" }
        {{- end }}
        {{- with $wrap.env }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- with .Values.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      ports:
        - { name: clients, containerPort: 7480 }
        - { name: cluster, containerPort: 7580 }
        {{- if .Values.radius.enabled }}
        - { name: radius, containerPort: 1812, protocol: UDP }
        - { name: radsec, containerPort: 2083 }
        {{- end }}
      # The server does not respond until it has replayed its log, which can take a while.
      startupProbe:
        httpGet: { path: /healthz, port: clients, scheme: {{ upper $scheme }} }
        periodSeconds: 2
        failureThreshold: 300
      # Checks only that the process responds. Loss of quorum is no reason to restart a pod.
      livenessProbe:
        httpGet: { path: /healthz, port: clients, scheme: {{ upper $scheme }} }
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      # Ready means that the node is a voter and has a leader with a quorum.
      readinessProbe:
        httpGet: { path: /readyz, port: clients, scheme: {{ upper $scheme }} }
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 2
      securityContext:
        {{- include "tessera.containerSecurity" . | nindent 8 }}
      resources:
        {{- toYaml .Values.resources | nindent 8 }}
      volumeMounts:
        - { name: data, mountPath: /var/lib/tessera }
        - { name: config, mountPath: /etc/tessera, readOnly: true }
        - { name: keys, mountPath: /run/secrets/tessera, readOnly: true }
        {{- with $wrap.volumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if $mounted }}
        - { name: https, mountPath: /run/secrets/https, readOnly: true }
        {{- end }}
        {{- if .Values.files }}
        - { name: files, mountPath: /srv/tessera, readOnly: true }
        {{- end }}
  volumes:
    - name: config
      configMap: { name: {{ $name }} }
    - {{- include "tessera.keysVolume" . | nindent 6 }}
    {{- with $wrap.volumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    - name: ca-key
      secret:
        defaultMode: 0440
        {{- if .Values.keys.certManager.enabled }}
        secretName: {{ $name }}-ca
        items: [{ key: tls.key, path: ca-key.pem }]
        {{- else }}
        secretName: {{ include "tessera.keysSecret" . }}
        items: [{ key: ca-key.pem, path: ca-key.pem }]
        {{- end }}
    {{- if $account }}
    # The files that Kubernetes would otherwise mount into every container.
    - name: account
      projected:
        defaultMode: 0440
        sources:
          - serviceAccountToken: { path: token, expirationSeconds: 3600 }
          - configMap: { name: kube-root-ca.crt, items: [{ key: ca.crt, path: ca.crt }] }
          - downwardAPI: { items: [{ path: namespace, fieldRef: { fieldPath: metadata.namespace } }] }
    {{- end }}
    {{- if $mounted }}
    - name: https
      secret: { secretName: {{ include "tessera.httpsSecret" . }}, defaultMode: 0440 }
    {{- end }}
    {{- if $restore.file }}
    - name: backups
      persistentVolumeClaim: { claimName: {{ $restore.claim }}, readOnly: true }
    - name: backup-key
      secret: { secretName: {{ $restore.keySecret }}, defaultMode: 0440 }
    {{- end }}
    {{- if .Values.files }}
    - name: files
      configMap: { name: {{ $name }}-files }
    {{- end }}
    {{- if not .Values.persistence.enabled }}
    - name: data
      emptyDir: {}
    {{- end }}
{{- end -}}
