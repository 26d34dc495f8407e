# SPDX-License-Identifier: Apache-2.0

# Required: an image built from the project's Dockerfile.
image: ""
imagePullSecrets: []
# Required: s3://bucket/prefix.
objectStore: ""
# Required: a Secret with the key "password", for postgres in a new database. With readers it also needs "cluster-secret".
secret: ""
# A Secret of type kubernetes.io/tls, with a certificate for *.DOMAIN. Required unless plaintext is true.
tlsSecret: ""
plaintext: false
domain: localhost
# The branch of clients that name none. Without it, they are refused once there are several.
defaultBranch: ""

gateways: 2
suspendAfter: 5min
# It includes pulling the image and attaching a volume.
wakeTimeout: 120s
# With none, a branch's pod commits to the store and keeps no disk. Otherwise each branch gets a volume.
maxReaders: 0
storage: {size: 20Gi, className: ""}

# The rest is for the pods of servers and readers.
resources:
  limits: {cpu: "2", memory: 4Gi}
# Server settings by name. Quote large numbers.
settings: {log_format: ecs}
# More volumes and their mounts, for files that settings name.
volumes: []
volumeMounts: []
# An existing service account, such as one with an AWS role.
serviceAccountName: ""

# More environment for them and for the gateways, such as the credentials of S3.
envFrom: []
env: []
# Of the gateways' own service account, such as an AWS role.
serviceAccountAnnotations: {}
