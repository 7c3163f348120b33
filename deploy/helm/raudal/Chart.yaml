apiVersion: v2
name: raudal
description: A Kafka-compatible broker with a console, a schema registry and a partition balancer
type: application
version: 0.6.0
appVersion: 0.6.0
# Node IDs come from the label apps.kubernetes.io/pod-index.
kubeVersion: ">=1.28.0-0"
keywords: [kafka, streaming]
