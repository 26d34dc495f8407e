{{- $labels := include "gateway.labels" . }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}
  labels: {{ $labels }}
spec:
  replicas: {{ .Values.gateways }}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      {{- include "gateway.pod" . | nindent 6 }}
      serviceAccountName: {{ .Release.Name }}
      volumes: [{name: launch, configMap: {name: {{ .Release.Name }}-launch}}]
      containers:
        - name: gateway
          {{- include "gateway.container" . | nindent 10 }}
            - {name: LAUNCH_DIR, value: /launch}
          command:
            - dbaspot
            - gateway
            - --listen=0.0.0.0:5432
            - --launcher=dbaspot launch
            - {{ printf "--domain=%s" .Values.domain | quote }}
            - {{ printf "--wake-timeout=%v" .Values.wakeTimeout | quote }}
            {{- with .Values.defaultBranch }}
            - {{ printf "--branch=%s" . | quote }}
            {{- end }}
            - --max-readers={{ int .Values.maxReaders }}
            {{- if .Values.tlsSecret }}
            - --tls
            {{- end }}
          readinessProbe: {tcpSocket: {port: sql}}
          resources: {requests: {cpu: 100m, memory: 128Mi}}
          volumeMounts: [{name: launch, mountPath: /launch}]
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{ $labels }}
spec:
  selector: {{ $labels }}
  # A cancel request must reach the gateway that knows the session's server.
  sessionAffinity: ClientIP
  ports: [{name: sql, port: 5432}]
