{{- define "gateway.labels" -}}
{app.kubernetes.io/name: dbaspot-gateway, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
{{- end }}

{{- define "gateway.pod" -}}
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
securityContext: {runAsNonRoot: true, runAsUser: 10001, fsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
{{- end }}

{{/* It ends with the list of variables. */}}
{{- define "gateway.container" -}}
image: {{ required "set image; see values.yaml" .Values.image | quote }}
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
ports: [{name: sql, containerPort: 5432}]
envFrom: {{ toJson .Values.envFrom }}
env:
  - {name: DBASPOT_OBJECT_STORE, value: {{ required "set objectStore; see values.yaml" .Values.objectStore | quote }}}
  {{- range .Values.env }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* Takes the context, and whether it is for a reader. `dbaspot launch` replaces the words between @ signs. */}}
{{- define "gateway.job" -}}
{{- $isReader := last . }}
{{- with first . -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name | trunc 39 | trimSuffix "-" | trimSuffix "." }}-{{ $isReader | ternary "reader" "server" }}-@JOB@
  labels: {app.kubernetes.io/name: dbaspot-branch, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
  annotations: {dbaspot/branch: "@BRANCH@"}
spec:
  # The gateway starts it again when a client needs it.
  backoffLimit: 0
  ttlSecondsAfterFinished: 300
  template:
    metadata:
      labels: {app.kubernetes.io/name: dbaspot-branch, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
    spec:
      {{- include "gateway.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 300
      volumes:
        {{- if and .Values.maxReaders (not $isReader) }}
        - {name: data, persistentVolumeClaim: {claimName: "{{ .Release.Name }}-@DIGEST@"}}
        {{- else }}
        - {name: data, emptyDir: {}}
        {{- end }}
        - {name: scratch, emptyDir: {medium: Memory}}
        - {name: secret, secret: {secretName: {{ required "set secret; see values.yaml" .Values.secret | quote }}}}
        {{- if or .Values.tlsSecret (not .Values.plaintext) }}
        - {name: tls, secret: {secretName: {{ required "set tlsSecret, or plaintext=true" .Values.tlsSecret | quote }}, defaultMode: 288}} # 0440
        {{- end }}
        {{- range .Values.volumes }}
        - {{ toJson . }}
        {{- end }}
      containers:
        - name: dbaspot
          {{- include "gateway.container" . | nindent 10 }}
            - {name: DBASPOT_BRANCH, value: "@BRANCH@"}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: VOLUME, value: /var/lib/dbaspot}
            - {name: PASSWORD_FILE, value: /secret/password}
            {{- if .Values.tlsSecret }}
            - {name: TLS_DIR, value: /tls}
            {{- end }}
          command:
            - dbaspot
            - container
            - --behind-gateway
            - --advertise=$(POD_IP):5432
            - {{ printf "--suspend-after=%v" .Values.suspendAfter | quote }}
            {{- if .Values.maxReaders }}
            - --cluster-listen=$(POD_IP):7432
            - --cluster-secret-file=/secret/cluster-secret
            {{- else }}
            - --commit-to=store
            {{- end }}
            {{- if $isReader }}
            - --replica=read-only
            - --join=@JOIN@
            {{- end }}
            {{- range $name, $value := .Values.settings }}
            - {{ printf "--%s=%v" $name $value | quote }}
            {{- end }}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/dbaspot}
            - {name: scratch, mountPath: /tmp}
            - {name: secret, mountPath: /secret}
            {{- if .Values.tlsSecret }}
            - {name: tls, mountPath: /tls}
            {{- end }}
            {{- range .Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
{{- end }}
{{- end }}
