# yaml-language-server: $schema=../experiment/scenario.schema.json
format: swarm-scenario/1
name: lab
description: Six people share the 16 GPUs of a private network. Two central schedulers get the same jobs.
phases: { transition: 30m, measure: 2h }
population:
  - { class: server, count: 4, gpu: "A100:80GB:4" }
  - { class: laptop, count: 6 }
network:
  private: true
  latency: { type: constant, delay: 1ms }
workload:
  jobs: { every: 2m, nodes: { least: 1, most: 3 }, gpus: 2, duration: { mean: 6m, shape: exponential } }
sweep:
  workload.jobs.scheduler: [swarm, fifo, easy]
