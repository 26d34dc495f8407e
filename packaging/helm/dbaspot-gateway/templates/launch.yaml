# What `dbaspot launch` creates, and the rights that it needs.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-launch
data:
  server.yaml: |
    {{- include "gateway.job" (list . false) | nindent 4 }}
  {{- if .Values.maxReaders }}
  reader.yaml: |
    {{- include "gateway.job" (list . true) | nindent 4 }}
  claim.yaml: |
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: "{{ .Release.Name }}-@DIGEST@"
      annotations: {dbaspot/branch: "@BRANCH@"}
    spec:
      accessModes: [ReadWriteOnce]
      {{- with .Values.storage.className }}
      storageClassName: {{ quote . }}
      {{- end }}
      resources: {requests: {storage: {{ .Values.storage.size | quote }}}}
  {{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Release.Name }}
  annotations: {{ toJson .Values.serviceAccountAnnotations }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ .Release.Name }}
rules:
  - {apiGroups: [batch], resources: [jobs], verbs: [create, get, delete]}
  {{- if .Values.maxReaders }}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [create]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ .Release.Name }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .Release.Name }}}
subjects: [{kind: ServiceAccount, name: {{ .Release.Name }}, namespace: {{ .Release.Namespace }}}]
