# yaml-language-server: $schema=../experiment/scenario.schema.json
# Anna's sweep fills the lab. Ben needs all of it for one job, and Carla has short jobs with time limits. Compare
# their waits in the report.
format: swarm-scenario/1
name: busy-lab
description: A sweep, a job on two machines and short jobs compete for four GPUs.
phases: { measure: 1h }
population:
  - { class: server, count: 2, gpu: "A100:80GB:2" }
  - { class: laptop, count: 3 }
network:
  private: true
  latency: { type: constant, delay: 1ms }
workload:
  jobs: { trace: busy-lab-jobs.csv, ray: false }
sweep:
  workload.jobs.scheduler: [swarm, easy]
