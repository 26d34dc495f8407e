{{- if or (lt (int .Values.replicas) 3) (gt (int .Values.replicas) 32) }}{{ fail "replicas must be from 3 to 32" }}{{ end }}
{{- $labels := include "dbaspot.labels" . }}
{{- $domain := include "dbaspot.domain" . }}
{{- $scheme := empty .Values.tlsSecret | ternary "HTTP" "HTTPS" }}
{{- /* --reuse-values lacks the defaults that an earlier chart did not have. */}}
{{- $stopWait := hasKey .Values "stopWaitSeconds" | ternary .Values.stopWaitSeconds 300 | int }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{ $labels }}
spec:
  serviceName: {{ .Release.Name }}-nodes
  replicas: {{ .Values.replicas }}
  # No pod is ready without a quorum.
  podManagementPolicy: Parallel
  minReadySeconds: 15
  # Scaling to zero is a common way to stop a StatefulSet, and must not destroy the database.
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "8080", prometheus.io/scheme: {{ lower $scheme }}}
    spec:
      {{- include "dbaspot.pod" . | nindent 6 }}
      {{- range .Values.volumes }}
        - {{ toJson . }}
      {{- end }}
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      terminationGracePeriodSeconds: {{ add 300 $stopWait }}
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: {{ $.Values.whenUnsatisfiable }}
          labelSelector:
            matchLabels: {{ $labels }}
        {{- end }}
      containers:
        - name: dbaspot
          {{- include "dbaspot.container" . | nindent 10 }}
          command:
            - dbaspot
            - container
            {{- range $name, $value := .Values.settings }}
            - {{ printf "--%s=%v" $name $value | quote }}
            {{- end }}
          envFrom: {{ toJson .Values.envFrom }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: DBASPOT_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            - {name: NODE_HOST, value: "$(POD_NAME){{ $domain }}"}
            - {name: SEED_HOSTS, value: "{{ range until 3 }}{{ $.Release.Name }}-{{ . }}{{ $domain }} {{ end }}"}
            - {name: VOLUME, value: /var/lib/dbaspot}
            - {name: PASSWORD_FILE, value: /secret/password}
            - {name: CLUSTER_SECRET_FILE, value: /secret/cluster-secret}
            {{- include "dbaspot.tlsEnv" . | nindent 12 }}
            {{- with include "dbaspot.threads" . }}
            - {name: DBASPOT_THREADS, value: {{ quote . }}}
            {{- end }}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: sql, containerPort: 5432}
            - {name: cluster, containerPort: 7432}
            - {name: http, containerPort: 8080}
          startupProbe: { {{- include "dbaspot.probe" (list . "/healthz") }}, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 720}
          livenessProbe: { {{- include "dbaspot.probe" (list . "/healthz") }}, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: { {{- include "dbaspot.probe" (list . "/readyz?scope=node") }}, periodSeconds: 3, timeoutSeconds: 3}
          # Runs before an update or an eviction stops the pod. If it fails, Kubernetes records an event and goes on.
          lifecycle: {preStop: {exec: {command: [dbaspot, await-stop, "{{ $stopWait }}"]}}}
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
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage.size | quote }}}}
