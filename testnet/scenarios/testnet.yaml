# yaml-language-server: $schema=../experiment/scenario.schema.json
# For `sim testnet`, and validation check V23. The spare providers join after the jobs have started, so the faults hit
# a job wherever it was placed.
format: swarm-scenario/1
name: testnet
description: Four jobs on two providers each. One provider crashes, and another hangs.
phases: { measure: 5m }
population:
  - { class: provider, count: 10, gpu: "A100:80GB:1", churn: "schedule:testnet-churn.jsonl" }
  - { class: requester, count: 2 }
network:
  latency: { type: constant, delay: 1ms }
workload:
  jobs: { trace: testnet-jobs.csv, ray: false }
