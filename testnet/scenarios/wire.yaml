# yaml-language-server: $schema=../experiment/scenario.schema.json
# For `sim testnet`, which compares `wire_bytes_sent` with the counters of real network interfaces.
format: swarm-scenario/1
name: wire
description: Twenty nodes with a backlog. Seventeen jobs run, and three wait.
phases: { transition: 2m, measure: 3m }
population:
  - { class: provider, count: 17, gpu: "A100:80GB:1" }
  - { class: requester, count: 3 }
network:
  latency: { type: constant, delay: 1ms }
workload:
  jobs: { trace: wire-jobs.csv, ray: false }
