# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: dbaspot-gateway
description: A dbaspot gateway, which starts a pod for each branch that is in use
version: 0.3.0
appVersion: 0.3.0
kubeVersion: ">=1.27.0-0"
