{{/* The `env`, `volumeMounts` and `volumes` that give a container access to the HSM. Empty unless the key is wrapped. */}}
{{- define "tessera.keyWrap" -}}
{{- $wrap := .Values.keys.wrap -}}
{{- if $wrap.settings -}}
{{- $_ := required "keys.wrap needs keys.existingSecret, because the chart can only generate a plain key" .Values.keys.existingSecret -}}
env: {{ toJson $wrap.env }}
volumeMounts:
  - { name: key-wrap-state, mountPath: /tmp }
  {{- if $wrap.existingSecret }}
  - { name: key-wrap, mountPath: /run/secrets/key-wrap, readOnly: true }
  {{- end }}
  {{- range $wrap.volumeMounts }}
  - {{ toJson . }}
  {{- end }}
volumes:
  # It outlives container restarts, so that a crash loop does not repeat a rejected PIN.
  - { name: key-wrap-state, emptyDir: { medium: Memory, sizeLimit: 16Mi } }
  {{- with $wrap.existingSecret }}
  - { name: key-wrap, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
  {{- end }}
  {{- range $wrap.volumes }}
  - {{ toJson . }}
  {{- end }}
{{- end -}}
{{- end -}}
