# SPDX-License-Identifier: Apache-2.0

# Required: an image built from the project's Dockerfile.
image: ""
imagePullSecrets: []
# Required: a Secret with the keys "password", for postgres, and "cluster-secret".
secret: ""
# A Secret of type kubernetes.io/tls, for SQL and HTTP. Required unless plaintext is true.
tlsSecret: ""
plaintext: false

# From 3 to 32. Change it with "helm upgrade", which drains the surplus nodes first. Their volumes are kept.
replicas: 3
# How long a pod that is to stop waits until the other nodes can do without it.
stopWaitSeconds: 300
storage: {size: 20Gi, className: ""}
# Without a CPU limit, the setting threads defaults to the CPU request.
resources:
  requests: {cpu: "1", memory: 4Gi}
  limits: {memory: 4Gi}
# DoNotSchedule makes the spread over zones and hosts mandatory.
whenUnsatisfiable: ScheduleAnyway
nodeSelector: {}
tolerations: []

# Server settings by name. Quote large numbers.
settings: {log_format: ecs}
# More environment, such as the credentials of an S3 archive.
envFrom: []
env: []
# More volumes and their mounts, for files that settings name, such as a Vault token or pg_hba.conf.
volumes: []
volumeMounts: []
# An existing service account, such as one with an AWS role.
serviceAccountName: ""
