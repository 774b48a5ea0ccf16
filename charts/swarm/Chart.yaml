apiVersion: v2
name: swarm
description: Lends a cluster's idle GPUs to a Swarm network, with one provider per pod
type: application
version: 0.1.0
kubeVersion: ">=1.27.0-0"
