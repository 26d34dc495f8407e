{{- define "dbaspot.labels" -}}
{app.kubernetes.io/name: dbaspot, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
{{- end }}

{{/* What follows a pod's name in its host name. */}}
{{- define "dbaspot.domain" -}}
.{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{/* Not empty if clients need a certificate. */}}
{{- define "dbaspot.mutual" -}}
{{- range $name, $value := .Values.settings }}
{{- if and (eq (lower $name | replace "-" "_") "ssl_mutual") (has (toString $value | lower) (list "on" "true" "yes" "1")) }}on{{ end }}
{{- end }}
{{- end }}

{{- define "dbaspot.tlsEnv" -}}
{{- if .Values.tlsSecret -}}
- {name: TLS_DIR, value: /tls}
{{- else -}}
- {name: DBASPOT_HTTP_TLS, value: "off"}
{{- end }}
{{- if include "dbaspot.mutual" . }}
- {name: TLS_MUTUAL, value: "on"}
{{- end }}
{{- end }}

{{/* Takes the context and a path. The kubelet has no client certificate. */}}
{{- define "dbaspot.probe" -}}
{{- if include "dbaspot.mutual" (first .) -}}
exec: {command: [dbaspot, probe, {{ last . | quote }}]}
{{- else -}}
httpGet: {path: {{ last . | quote }}, port: http, scheme: {{ empty (first .).Values.tlsSecret | ternary "HTTP" "HTTPS" }}}
{{- end }}
{{- end }}

{{/* The CPU request, rounded up, unless there is a limit. The server sees a limit by itself, but not a request. */}}
{{- define "dbaspot.threads" -}}
{{- $resources := .Values.resources | default dict }}
{{- $request := dig "requests" "cpu" "" $resources | toString }}
{{- if and $request (not (dig "limits" "cpu" "" $resources)) }}
{{- divf (trimSuffix "m" $request) (hasSuffix "m" $request | ternary 1000 1) | ceil | int }}
{{- end }}
{{- end }}

{{/* It ends with the list of volumes. */}}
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
  - {name: tls, secret: {secretName: {{ required "set tlsSecret, or plaintext=true" .Values.tlsSecret | quote }}, defaultMode: 288}} # 0440
  {{- end }}
{{- end }}

{{- define "dbaspot.container" -}}
image: {{ required "set image; see values.yaml" .Values.image | quote }}
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}
