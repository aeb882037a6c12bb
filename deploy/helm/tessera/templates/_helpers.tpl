{{- define "tessera.name" -}}
{{- default .Release.Name .Values.fullnameOverride | trunc 40 | trimSuffix "-" -}}
{{- end -}}

{{- define "tessera.selector" -}}
app.kubernetes.io/name: tessera
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "tessera.labels" -}}
{{ include "tessera.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end -}}

{{- define "tessera.image" -}}
{{- $image := .Values.image -}}
{{- if $image.digest -}}
{{ $image.repository }}@{{ $image.digest }}
{{- else -}}
{{ $image.repository }}:{{ default .Chart.AppVersion $image.tag }}
{{- end -}}
{{- end -}}

{{- define "tessera.scheme" -}}
{{ ternary "http" "https" (eq .Values.http.tls.mode "off") }}
{{- end -}}

{{- define "tessera.port" -}}
{{- default (ternary 80 443 (eq .Values.http.tls.mode "off")) .Values.service.port -}}
{{- end -}}

{{- define "tessera.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* The URL of the Service, which routes to any ready node. */}}
{{- define "tessera.url" -}}
{{ include "tessera.scheme" . }}://{{ include "tessera.name" . }}.{{ include "tessera.domain" . }}:{{ include "tessera.port" . }}
{{- end -}}

{{/* The nodes' cluster addresses, separated by commas. */}}
{{- define "tessera.peers" -}}
{{- $peers := list -}}
{{- range $ordinal := until (int .Values.replicas) -}}
{{- $peers = append $peers (printf "%s-%d.%s-nodes.%s:7580" (include "tessera.name" $) $ordinal (include "tessera.name" $) (include "tessera.domain" $)) -}}
{{- end -}}
{{ join "," $peers }}
{{- end -}}

{{- define "tessera.keysSecret" -}}
{{ default (printf "%s-keys" (include "tessera.name" .)) .Values.keys.existingSecret }}
{{- end -}}

{{- define "tessera.adminSecret" -}}
{{ default (printf "%s-admin" (include "tessera.name" .)) .Values.admin.existingSecret }}
{{- end -}}

{{- define "tessera.apiKeySecret" -}}
{{ default (printf "%s-api-key" (include "tessera.name" .)) (.Values.jobs).existingSecret }}
{{- end -}}

{{/* Not empty if backups are taken. Without persistence, there may be no storage class for their volume. */}}
{{- define "tessera.hasBackups" -}}
{{- if and .Values.backup.enabled (or .Values.persistence.enabled .Values.backup.existingClaim .Values.backup.storageClass) }}true{{ end -}}
{{- end -}}

{{- define "tessera.backupSecret" -}}
{{ default (printf "%s-backup-key" (include "tessera.name" .)) .Values.backup.existingSecret }}
{{- end -}}

{{- define "tessera.httpsSecret" -}}
{{ ternary (printf "%s-https" (include "tessera.name" .)) .Values.http.tls.secretName (eq .Values.http.tls.mode "certManager") }}
{{- end -}}

{{/* The name of the ConfigMap with the CA that a gateway uses to verify the nodes, if one is needed and available. */}}
{{- define "tessera.gatewayTrust" -}}
{{- if and .Values.gateway.enabled (ne .Values.http.tls.mode "off") -}}
{{- if .Values.gateway.caConfigMap -}}
{{ .Values.gateway.caConfigMap }}
{{- else if not (or .Values.keys.existingSecret .Values.keys.certManager.enabled) -}}
{{ include "tessera.name" . }}-ca
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The node configuration file. Takes a dict with `root` and the list `join`. */}}
{{- define "tessera.config" -}}
{{- $values := .root.Values -}}
{{- $state := "/var/lib/tessera" -}}
{{- $secrets := "/run/secrets/tessera" -}}
{{- $http := dict "trusted_proxies" $values.http.trustedProxies "drain_seconds" $values.http.drainSeconds -}}
{{- if eq $values.http.tls.mode "off" -}}
{{- $http = merge $http (dict "plain" true) -}}
{{- else if eq $values.http.tls.mode "own" -}}
{{- $http = merge $http (dict "certificate_file" (printf "%s/node.pem" $state) "private_key_file" (printf "%s/node-key.pem" $state)) -}}
{{- else -}}
{{- $http = merge $http (dict "certificate_file" "/run/secrets/https/tls.crt" "private_key_file" "/run/secrets/https/tls.key") -}}
{{- end -}}
{{- $own := dict
  "node" (dict "id_file" (printf "%s/node-id" $state) "data_dir" (printf "%s/data" $state))
  "cluster" (dict "join" .join "key_file" (printf "%s/cluster.key" $secrets) "ca_file" (printf "%s/ca.pem" $secrets)
    "certificate_file" (printf "%s/node.pem" $state) "private_key_file" (printf "%s/node-key.pem" $state))
  "http" $http
  "log" (dict "format" "json") -}}
{{- /* An ingress or a gateway terminates TLS for browsers. */ -}}
{{- if and (eq $values.http.tls.mode "off") (not $values.ingress.enabled) (not $values.gateway.enabled) -}}
{{- $_ := set $own "session" (dict "cookie_secure" false) -}}
{{- end -}}
{{- with $values.keys.wrap.settings -}}
{{- $_ := set $own "key_wrap" (merge (deepCopy .) (ternary (dict "pkcs11_state_dir" "/tmp") dict (hasKey . "pkcs11_module"))) -}}
{{- end -}}
{{- if $values.ipv6 -}}
{{- $_ := set $own.http "listen" "[::]:7480" -}}
{{- $_ := set $own.cluster "listen" "[::]:7580" -}}
{{- end -}}
{{- if $values.radius.enabled -}}
{{- $_ := set $own "radius" (dict "listen" ":1812") -}}
{{- with $values.radius.clientCaFile -}}
{{- $_ := required "radius.clientCaFile must be the name of an entry in files" (get $values.files .) -}}
{{- $_ := merge $own.radius (dict "tls_listen" ":2083" "client_ca_file" (printf "/srv/tessera/%s" .)) -}}
{{- end -}}
{{- end -}}
{{- range $section, $keys := mergeOverwrite $own (deepCopy $values.config) }}
[{{ $section }}]
{{- range $key, $value := $keys }}
{{ $key }} = {{ toJson $value }}
{{- end }}
{{ end -}}
{{- end -}}

{{- define "tessera.podSecurity" -}}
runAsNonRoot: true
runAsUser: 65532
runAsGroup: 65532
fsGroup: 65532
# Keep the file permissions that the server sets.
fsGroupChangePolicy: OnRootMismatch
seccompProfile: { type: RuntimeDefault }
{{- end -}}

{{- define "tessera.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: { drop: [ALL] }
{{- end -}}

{{/* The environment that a job needs to connect to the cluster. Takes a dict with `root`, and `early` as for a job. */}}
{{- define "tessera.clientEnv" -}}
- name: TESSERA_URL
  value: {{ include "tessera.url" .root | quote }}
- name: TESSERA_API_KEY
  valueFrom: { secretKeyRef: { name: {{ include "tessera.apiKeySecret" .root }}, key: api-key{{ if .early }}, optional: true{{ end }} } }
{{- end -}}

{{/* The initial administrator, created together with the cluster. */}}
{{- define "tessera.adminEnv" -}}
- name: TESSERA_ADMIN_USER
  valueFrom: { secretKeyRef: { name: {{ include "tessera.adminSecret" . }}, key: username } }
- name: TESSERA_ADMIN_PASSWORD
  valueFrom: { secretKeyRef: { name: {{ include "tessera.adminSecret" . }}, key: password } }
{{- end -}}

{{/*
A volume with the cluster key and the CA certificate, but not the CA's private key. Takes the volume name and the root.
*/}}
{{- define "tessera.keysVolume" -}}
{{- $caSecret := printf "%s-ca" (include "tessera.name" .) -}}
name: keys
projected:
  defaultMode: 0440
  sources:
    - secret:
        name: {{ include "tessera.keysSecret" . }}
        items:
          - { key: cluster.key, path: cluster.key }
          {{- if not .Values.keys.certManager.enabled }}
          - { key: ca.pem, path: ca.pem }
          {{- end }}
    {{- if .Values.keys.certManager.enabled }}
    - secret:
        name: {{ $caSecret }}
        items:
          - { key: tls.crt, path: ca.pem }
    {{- end }}
{{- end -}}

{{/* A volume with only the CA certificate, for jobs. */}}
{{- define "tessera.caVolume" -}}
name: ca
secret:
  defaultMode: 0440
  {{- if .Values.keys.certManager.enabled }}
  secretName: {{ include "tessera.name" . }}-ca
  items:
    - { key: tls.crt, path: ca.pem }
  {{- else }}
  secretName: {{ include "tessera.keysSecret" . }}
  items:
    - { key: ca.pem, path: ca.pem }
  {{- end }}
{{- end -}}

{{/*
A pod that runs one command with the jobs' API key. Takes a dict with `root`, `command`, `mounts` and `volumes`; set `early`
if the pod may run before the CA and that key exist. `restartPolicy` is optional.
*/}}
{{- define "tessera.job" -}}
restartPolicy: {{ default "Never" .restartPolicy }}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with .root.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
securityContext:
  {{- include "tessera.podSecurity" .root | nindent 2 }}
containers:
  - name: tessera
    image: {{ include "tessera.image" .root }}
    imagePullPolicy: {{ .root.Values.image.pullPolicy }}
    command:
      {{- concat (list "/usr/bin/tessera") .command (list "--ca" "/run/secrets/ca/ca.pem") | toYaml | nindent 6 }}
    env:
      {{- include "tessera.clientEnv" . | nindent 6 }}
      # A network policy engine may take a while to admit a new pod.
      - { name: TESSERA_CONNECT_RETRY, value: "30" }
    securityContext:
      {{- include "tessera.containerSecurity" .root | nindent 6 }}
    resources:
      requests: { cpu: 50m, memory: 64Mi }
      limits: { memory: 256Mi }
    volumeMounts:
      - { name: ca, mountPath: /run/secrets/ca, readOnly: true }
      {{- with .mounts }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
volumes:
  - {{- include "tessera.caVolume" .root | nindent 4 }}
      {{- if .early }}
      optional: true
      {{- end }}
  {{- with .volumes }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end -}}

{{/* Renders a required value. Takes a list of the value and the error message to show if it is empty. */}}
{{- define "tessera.required" -}}
{{- if not (first .) }}{{ fail (last .) }}{{ end -}}
{{- toYaml (first .) -}}
{{- end -}}
