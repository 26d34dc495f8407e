{{- define "dbaspot.labels" -}}
{app.kubernetes.io/name: dbaspot, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
{{- end }}

{{/* What follows a pod's name in its host name. */}}
{{- define "dbaspot.domain" -}}
.{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "dbaspot.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
volumes:
  - {name: scratch, emptyDir: {medium: Memory}}
  - {name: secret, secret: {secretName: {{ required "set secret; see values.yaml" .Values.secret | quote }}}}
  {{- if or .Values.tlsSecret (not .Values.plaintext) }}
  - {name: tls, secret: {secretName: {{ required "set tlsSecret, or plaintext=true" .Values.tlsSecret | quote }}}}
  {{- end }}
{{- end }}

{{- define "dbaspot.container" -}}
image: {{ required "set image; see values.yaml" .Values.image | quote }}
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}
