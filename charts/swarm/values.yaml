# Built from the repository's Dockerfile, like registry.example.org/swarm:1. Required.
image: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# One of these is required: the output of `swarm token create`, or a Secret that has it under the key `token`.
joinToken: ""
existingSecret: ""

# The most providers at a time. Without the pool, they run all the time.
providers: 4

pool:
  # Starts providers when jobs wait, and stops them when they are idle.
  enabled: true
  # Durations like 10m. Empty: Swarm's defaults.
  idle: ""
  startTimeout: ""
  # A claim of 10Gi in cache.storageClassName, which keeps the pool's peer ID when its pod is replaced.
  persistent: false
  # Kubernetes says only in events why it creates no pod, and RBAC cannot narrow those to one workload.
  readEvents: true
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { cpu: 1, memory: 1Gi }
  nodeSelector: {}
  tolerations: []

# process: passes the Pod Security level `restricted`, and serves you and your friends.
# full: a privileged pod, which can also serve strangers. It then confines itself, or refuses them if it cannot.
sandbox: process
# me, friends, everyone, or peer IDs.
allow: friends

# The size of each provider.
gpus:
  count: 1
  resource: nvidia.com/gpu
  # What the pool advertises while it has no provider, like A100 and 80GB. Required with the pool.
  model: ""
  memory: ""
  # For tests: providers advertise this model without having it.
  claimed: false
cpus: 4
memoryGib: 16
# Lower requests for cpu and memory, and other resources such as ephemeral-storage.
resources: {}

runtimeClassName: ""
nodeSelector: {}
affinity: {}
tolerations:
  - { key: nvidia.com/gpu, operator: Exists, effect: NoSchedule }

priorityClass:
  # Needs rights over the whole cluster. Without them, name an existing class.
  create: true
  name: ""
  # Ordinary pods have 0. Below -10, the cluster autoscaler adds no nodes for a pod.
  value: -100

# How long an evicted provider has for its jobs' checkpoints and results.
terminationGracePeriodSeconds: 120

# Packages, datasets, models and the files of running jobs.
cache:
  # A PersistentVolumeClaim for each provider instead of an emptyDir. Cannot be changed by an upgrade.
  persistent: false
  # Of each claim.
  size: 200Gi
  storageClassName: ""

# The address ranges in which pods dial each other directly. Empty: the /14 around each pod's address.
podCidrs: []

networkPolicy:
  # Keeps providers and their jobs from Services, private networks and cloud metadata. Its enforcement is untested.
  enabled: true
  # Public IPv4 ranges to block too, such as those of your nodes and API server.
  blockedCidrs: []
  # Egress rules for what providers need at private addresses, such as a proxy or a package mirror. Swarm's default ports are open.
  extraEgress: []

metrics:
  port: 9464
  # These two need the Prometheus Operator, which selects them by their labels.
  podMonitor: false
  prometheusRule: false
  labels: {}

# Variables of all pods, such as SWARM_REGION or HTTPS_PROXY.
env: {}
podLabels: {}
podAnnotations: {}
# Of the pods without privileges.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  # Otherwise each start would make the node's key readable for the group.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
