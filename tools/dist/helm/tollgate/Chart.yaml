apiVersion: v2
name: tollgate
description: An LLM gateway, as one node or a cluster
version: 0.8.0
appVersion: 0.8.0
kubeVersion: ">=1.29.0-0"
