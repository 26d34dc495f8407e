# Moves votes and shards off the pods that an upgrade is about to delete. If it fails, so does the upgrade.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-scale-down
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  template:
    spec:
      {{- include "dbaspot.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: scale-down
          {{- include "dbaspot.container" . | nindent 10 }}
          command: [dbaspot, scale-down, "{{ .Release.Name }}-%s{{ include "dbaspot.domain" . }}", "{{ .Values.replicas }}"]
          env:
            - {name: PASSWORD_FILE, value: /secret/password}
            {{- include "dbaspot.tlsEnv" . | nindent 12 }}
          volumeMounts:
            - {name: scratch, mountPath: /tmp}
            - {name: secret, mountPath: /secret}
            {{- if .Values.tlsSecret }}
            - {name: tls, mountPath: /tls}
            {{- end }}
