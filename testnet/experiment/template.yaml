# A scenario for `swarm-testnet sim`. Fields that are commented out show their default or an example.
# Run it:   scripts/swarm-testnet sim run THIS --seeds 0..9 --out out/first
# Schema for editors: testnet/experiment/scenario.schema.json
format: swarm-scenario/1
name: first
description: What this experiment is for. It is shown at the top of the report.

seed: 1                 # of the first replication; the next ones count up from it
replications: 3         # number of runs if there is no --seeds

# Times have units: 500ms, 90s, 10m, 2h, 1d. Only the phase `measure` is measured.
phases:
  init: 2m              # the network forms
  transition: 30m       # the workload runs; make it as long as the longest jobs, or only short ones are measured
  measure: 1h

# The nodes. A number (`population: 1000`) means one class without GPUs.
population:
  - class: peer
    count: 300
    bandwidth: 50Mbit   # or unlimited, or {up: 10Mbit, down: 50Mbit}
    churn: ipfs-2022    # none, a model below, trace:FILE, schedule:FILE, or a map:
    # churn: {model: ipfs-2022, scale: 0.5}                               # everything twice as fast
    # churn: {on: "weibull(0.6, 2h)", off: "exponential(4h)", stable: 30%, returns: 90%, crashes: 50%}
    # models: ipfs-2021, ipfs-2022, ipfs-2023, kad-2007, bt-flatout, aws-spot-v100, llama3-h100, rsc1, rsc2
    # region: europe    # default: drawn by the regions' weights
    # nat: public       # or a router: easy, hard, blocked, or a mix like {easy: 70%, hard: 20%, blocked: 10%}
    # relays: 20Mbit    # what a public node passes on for nodes behind routers; or none
  # - class: provider
  #   count: 50
  #   gpu: A100:80GB:1  # name, memory, how many
  #   price: 1.5        # credits for a GPU hour
  #   bandwidth: 1Gbit
  #   churn: aws-spot-v100

network:
  latency: regions8     # or {type: constant, delay: 50ms}, {type: uniform, least: 20ms, most: 150ms},
                        #    {type: coordinates, file: FILE}, {type: matrix, file: FILE, unit: ms, of: rtt}
  loss: 0.1%            # of messages
  # private: true       # a private network, whose members take turns in queues

# Parameters of the protocols. The defaults are those of js-libp2p, or of Swarm's nodes if there are jobs.
protocol:
  kad: { k: 20 }                                      # or {like: ipfs-2022}: look-ups and slow peers of IPFS
  # gossip: {d: 6, dLow: 4, dHigh: 12, heartbeat: 1s, idontwant: 512B}

# What the nodes do. Workloads that are not listed do not run.
workload:
  lookups: { every: 5m }                              # of each node
  # records: {count: 100, validity: 24h, republish: never, probe: 30m}
  # gossip: {every: 10s, size: 1kB}                   # of all nodes together
  # jobs:                                             # needs a class with GPUs
  #   every: 10m                                      # or trace: FILE, a CSV or SWF file with whole jobs
  #   nodes: {least: 1, most: 4}
  #   duration: 30m                                   # or {mean: 5m, shape: lognormal}
  #   checkpoint: {every: 10m, takes: 30s, restore: 60s}
  #   gpus: 1                                         # on each node
  #   wait: 1h                                        # for busy providers; default: the whole run
  #   ray: true                                       # starting Ray takes about 4 s
  #   prefer: fast                                    # or cheap
  #   bids: 50                                        # to wait for before ranking; default: the first few
  #   scheduler: swarm                                # or a central baseline: fifo, easy
  #   discovery: kademlia                             # or ideal, which is cheaper in large runs
  #   exchange: {size: 100MB, every: 10s}             # gradients, over the bandwidth of the providers
  #   speeds: {families: 8, learn: true}              # programs differ in speed by GPU and provider

# Providers whose GPUs are leased less than half of the time lower their prices, and the others raise them.
# prices: {every: 15m, step: 10%, least: 0.2}         # least: credits that a GPU has to earn in an hour

# Faults, at times from the beginning of the run.
# faults:
#   - {kind: mass-leave, at: 30m, part: 30%, how: crash, back: 20m}    # how: leave, crash or hang
#   - {kind: flash-crowd, at: 30m, part: 50%, over: 1m}
#   - {kind: regional-outage, at: 40m, region: europe, for: 10m}
#   - {kind: partition, at: 40m, for: 10m, part: 50%}
#   - {kind: rolling-upgrade, at: 30m, over: 20m, down: 30s}

# adversary:
#   - {kind: silent-mesh, part: 30%}                  # also sybil, eclipse, liar, hoarder, double-booker

# modules: {churn: ./my-churn.ts}                     # also latency, workload, ranking, observer, lookup, mesh

# Fields to vary. There is a cell for each combination, and all cells have the same churn and random numbers.
# sweep:
#   protocol.kad.k: [8, 20, 40]
#   population.peer.churn.scale: [0.5, 1, 2]
# zip: false
