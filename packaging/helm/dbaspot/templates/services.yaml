apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "dbaspot.labels" . }}
spec:
  selector: {{ include "dbaspot.labels" . }}
  # HTTP transactions and cancel requests must reach the node that has the session.
  sessionAffinity: ClientIP
  ports: [{name: sql, port: 5432}, {name: http, port: 8080}]
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
spec:
  selector: {{ include "dbaspot.labels" . }}
  clusterIP: None
  publishNotReadyAddresses: true
  ports: [{name: sql, port: 5432}, {name: cluster, port: 7432}]
