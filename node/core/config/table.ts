/**
 * The table of all settings. Types, defaults, variables (`SWARM_MESH_PORTS`), flags (`--mesh-ports`), documents and error
 * messages are derived from it. A new setting is one more entry here, and `npm run gen` updates the documents.
 */
import { networkInterfaces } from 'node:os'
import { DEFAULT_TERMS, MAX_RESTARTS, MAX_RETENTION_MS } from '../../../protocol/limits.ts'
import { DAY_MS, MINUTE_MS } from '../text/duration.ts'
import { NETWORK_NAME, NETWORK_NAME_IN_WORDS, USUAL_NETWORK } from '../../../protocol/network/names.ts'
import { SANDBOX_SETTINGS, type SandboxSetting } from '../offering/sandbox.ts'
import * as addressKinds from './address-kinds.ts'
import * as kinds from './kinds.ts'
import type { Kind } from './kinds.ts'
import { defaultDataDir } from './paths.ts'

/** The headings of `swarm start --help`, in order. A setting stands under that of its group unless it names a topic. */
export const HELP_HEADINGS = {
  common: 'Common options:',
  provider: 'Provider limits and pricing:',
  environment: 'Job environments:',
  disk: 'Disk limits and caches:',
  network: 'Networking:',
  mesh: 'Connections between the providers of a job:',
  jobs: 'Job timeouts and history:',
  node: 'Logging, metrics and notifications:'
} as const

/** One setting. */
export interface Setting<T> {
  kind: Kind<NonNullable<T>>
  /** A function if the default depends on the machine. */
  default: T | ((env: NodeJS.ProcessEnv) => T)
  /** The default in words, needed if it is a function or absent. */
  defaultText?: string
  topic?: keyof typeof HELP_HEADINGS
  /** One sentence without a final period. For a switch that is on by default, it has to read well after "do not". */
  description: string
}

function setting<T>(value: Setting<T>): Setting<T> {
  return value
}

/** A setting that may be absent, in which case the node decides by itself. */
function optional<T>(
  value: Omit<Setting<T | undefined>, 'default' | 'kind'> & { kind: Kind<T>; defaultText: string }
): Setting<T | undefined> {
  return { ...value, kind: value.kind as Kind<NonNullable<T>>, default: undefined }
}

/** Whether any interface of this machine has an IPv6 address. */
function hasIpv6(): boolean {
  return Object.values(networkInterfaces()).some((rows) => rows?.some(({ family }) => family === 'IPv6'))
}

/** What the address of a model hub looks like, as the source of a pattern. */
export const HUB_ADDRESS = String.raw`https?:\/\/[A-Za-z0-9[][A-Za-z0-9.:[\]-]*(\/[A-Za-z0-9._~-]+)*\/?`

const node = {
  dataDir: setting<string>({
    kind: kinds.path,
    default: defaultDataDir,
    defaultText: '$XDG_DATA_HOME/swarm, else ~/.local/share/swarm',
    description: "Data directory for this node's identity, journal and results; each node needs its own"
  }),
  apiSocket: optional<string>({
    kind: kinds.path,
    defaultText: 'swarm.sock in the data directory',
    description: 'Path of the Unix socket on which the node serves its API to the CLI'
  }),
  eventLog: optional<string>({
    kind: kinds.path,
    defaultText: 'events.ndjson in the data directory',
    description: 'File to which every event is written as one line of JSON'
  }),
  metrics: setting<boolean>({
    kind: kinds.boolean,
    default: false,
    description:
      'Collect Prometheus metrics for the node, libp2p and GossipSub, served at GET /v1/metrics on the API socket'
  }),
  metricsPort: optional<number>({
    kind: kinds.integer(1, 65_535, 'PORT'),
    defaultText: 'none',
    description:
      'TCP port for /metrics and the health checks /livez and /readyz, on all addresses and without authentication; implies `--metrics`'
  }),
  logLevel: setting<'trace' | 'debug' | 'info' | 'warn' | 'error' | 'silent'>({
    kind: kinds.oneOf(['trace', 'debug', 'info', 'warn', 'error', 'silent']),
    default: 'info',
    description: 'Log level for standard error'
  }),
  name: setting<string>({
    kind: kinds.text(
      /^[A-Za-z0-9][A-Za-z0-9._-]{0,31}$/,
      '1 to 32 letters, digits, dots, dashes or underscores',
      'NAME'
    ),
    // Not the host's own name, which often has that of its owner.
    default: '',
    defaultText: "two words derived from the node's key",
    topic: 'common',
    description: 'Display name, shown next to the peer ID; it does not have to be unique'
  }),
  notify: setting<string[]>({
    kind: kinds.notifyTargets,
    default: [],
    description:
      "Where to send notifications when one of this node's jobs finishes or this machine stops being offered: desktop, a webhook URL, or a program"
  }),
  only: setting<string>({
    kind: kinds.only,
    default: '',
    defaultText: 'anyone',
    description:
      "Providers that may see this node's jobs, unless a job has its own --only: mine, friends, friends' names, or anyone"
  }),
  webOrigins: setting<string[]>({
    kind: kinds.webOrigins,
    default: [],
    defaultText: 'localhost only',
    topic: 'network',
    description:
      "Additional web origins allowed to call this node's services (CORS); they still need an API key. '*' allows all"
  })
}

const network = {
  listen: setting<string[]>({
    kind: addressKinds.addresses,
    default: () => ['/ip4/0.0.0.0/tcp/4101', ...(hasIpv6() ? ['/ip6/::/tcp/4101'] : [])],
    defaultText: '/ip4/0.0.0.0/tcp/4101, and /ip6/::/tcp/4101 if the machine has IPv6',
    description: 'Addresses to listen on; port 0 selects a free port, and /ws or /tls/ws at the end accepts WebSockets'
  }),
  announce: setting<string[]>({
    kind: addressKinds.addresses,
    default: [],
    defaultText: 'detected automatically',
    description: 'Addresses that other nodes use to dial this node; set them if you forward ports manually'
  }),
  tlsCert: optional<string>({
    kind: kinds.path,
    defaultText: 'none',
    description: 'PEM file with the certificate chain for listening on /tls/ws; it is reloaded every ten minutes'
  }),
  tlsKey: optional<string>({
    kind: kinds.path,
    defaultText: 'none',
    description: 'PEM file with the private key for `--tls-cert`'
  }),
  loginRelay: optional<string>({
    topic: 'mesh',
    kind: kinds.path,
    defaultText: 'none',
    description:
      'File that `swarm slurm relay` writes. The node connects through that relay while it runs, and exits if no job can reach it. `swarm slurm` sets this'
  }),
  bootstrap: setting<string[]>({
    kind: addressKinds.peerAddresses,
    default: [],
    topic: 'common',
    description: 'Bootstrap nodes to join the network through, in addition to known peers and those discovered by mDNS'
  }),
  network: setting<string>({
    kind: kinds.text(NETWORK_NAME, NETWORK_NAME_IN_WORDS, 'NAME'),
    default: USUAL_NETWORK,
    description:
      'Name of the network; messages from other networks are rejected. Use `swarm join` for a private network'
  }),
  projectKey: optional<string>({
    kind: kinds.projectKey,
    defaultText: 'none',
    description:
      "Project key from `swarm project add`: this node joins the project's network, and friends of the project's owner accept its jobs"
  }),
  networkFile: optional<string>({
    kind: kinds.path,
    defaultText: 'the file bundled with Swarm, if the network has maintainers',
    description:
      'Network file that lists the maintainers and bootstrap nodes of an open network; newer versions are downloaded automatically'
  }),
  profile: setting<'public' | 'testnet'>({
    kind: kinds.oneOf(['public', 'testnet']),
    default: 'public',
    description:
      "Dialing policy: testnet dials private and loopback addresses of other nodes; public dials private addresses only within this machine's own networks"
  }),
  localNetworks: setting<string[]>({
    kind: kinds.cidrs,
    default: [],
    defaultText: 'none',
    description:
      "Private address ranges that count as this machine's own networks although it has no interface there, such as a cluster's pods"
  }),
  mdns: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description: 'Discover nodes on the local network with mDNS'
  }),
  publicDht: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description:
      "Use BitTorrent's public DHT, which publishes the addresses of reachable nodes, for peer discovery in the open network and in private networks"
  }),
  dhtNodes: setting<string[]>({
    kind: addressKinds.endpoints,
    default: [],
    defaultText: 'well-known public nodes',
    description: 'Bootstrap nodes of the public DHT, or of a DHT that you run yourself'
  }),
  maxConnections: setting<number>({
    kind: kinds.integer(8, 10_000),
    default: 300,
    description: 'Maximum number of concurrent connections to other nodes'
  }),
  relayMbps: setting<number>({
    kind: kinds.integer(0, 100_000, 'MBPS'),
    default: 20,
    description:
      'Bandwidth limit in Mbit/s for relaying between nodes behind NAT; relayed job traffic has a separate limit of the same size, and 0 disables relaying'
  }),
  mapPorts: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description: "Ask the router to forward this node's ports with NAT-PMP or UPnP"
  }),
  meshPorts: setting<kinds.PortRange>({
    kind: kinds.portRange,
    default: { first: 51_820, last: 51_899 },
    topic: 'mesh',
    description:
      'Port range for WireGuard (UDP) and streams (TCP), one port per job running here; forward these if you forward ports manually'
  }),
  mesh: setting<'auto' | 'streams' | 'wireguard'>({
    kind: kinds.oneOf(['auto', 'streams', 'wireguard']),
    default: 'auto',
    topic: 'mesh',
    description:
      "What carries a job's traffic to its other providers: auto uses WireGuard, and TCP streams where that does not work"
  })
}

const provider = {
  offer: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    topic: 'common',
    description: 'Offer this machine as a provider; the node can submit jobs either way'
  }),
  allow: setting<string[]>({
    kind: kinds.allowed,
    default: [],
    defaultText: 'friends',
    topic: 'common',
    description:
      "Who may run jobs here, besides this node: me (nobody else), friends, everyone ('*'), or peer IDs, which can be combined with me or friends"
  }),
  sandbox: setting<SandboxSetting>({
    kind: kinds.oneOf(SANDBOX_SETTINGS),
    default: 'full',
    topic: 'common',
    description:
      'Sandbox for jobs: full needs root, and auto takes the best that works. With userns or process, only you and your friends can run jobs, which may reach the internet and your local network, and at worst run any command as you'
  }),
  gpuIds: optional<string[]>({
    kind: kinds.gpuIds,
    defaultText: 'all',
    topic: 'common',
    description: 'GPUs to offer'
  }),
  gpuCount: optional<number>({
    kind: kinds.integer(0, 4096),
    defaultText: 'unknown',
    description:
      'Number of GPUs that a scheduler assigned to this node; it offers nothing if it finds none, or cannot tell which ones they are'
  }),
  claimGpus: setting<string>({
    kind: kinds.claimedGpus,
    default: '',
    defaultText: 'none',
    description: 'Fake GPUs to advertise, for testing; only jobs that accept claimed GPUs use them'
  }),
  cpus: optional<number>({
    kind: kinds.integer(1, 4096),
    defaultText: 'all',
    topic: 'common',
    description: 'CPU cores to offer, divided among the GPUs and CPU-only jobs'
  }),
  cpuUnitCores: optional<number>({
    kind: kinds.integer(0, 4096),
    defaultText: 'a quarter of the cores',
    description: 'CPU cores reserved for CPU-only jobs on a machine with GPUs; 0 assigns all cores to the GPUs'
  }),
  memoryMib: optional<number>({
    kind: kinds.memoryMib,
    defaultText: "80% of the machine's memory",
    topic: 'common',
    description: "Memory to offer, in MiB; at most 90% of the machine's memory"
  }),
  hours: setting<string>({
    kind: kinds.hours,
    default: '',
    defaultText: 'always',
    topic: 'common',
    description:
      'When this machine accepts jobs, in local time, like 22-8 or "mon-fri 18-8, sat-sun"; jobs whose --max-time does not fit are rejected'
  }),
  overtime: setting<number>({
    kind: kinds.duration(0),
    default: 0,
    defaultText: 'none',
    description: 'How long jobs may keep running after the end of `--hours`'
  }),
  for: optional<number>({
    kind: kinds.duration(10_000),
    defaultText: 'until it is stopped',
    topic: 'common',
    description:
      'How long the node runs, like 8h; it drains in time, so that checkpoints and results leave before it exits'
  }),
  shutdownTimeout: optional<number>({
    kind: kinds.duration(2000, DAY_MS),
    defaultText: 'jobs get their full grace period',
    description:
      "Time from SIGTERM or SIGUSR1 until the node has exited; set it to the timeout of `docker stop`, Slurm's KillWait or the pod's grace period"
  }),
  pool: optional<string>({
    kind: kinds.path,
    defaultText: 'none',
    description:
      'JSON file that makes this node a pool: it runs no jobs, and starts providers in Kubernetes or Slurm on demand'
  }),
  poolNode: setting<string[]>({
    kind: addressKinds.addresses,
    default: [],
    description: 'Addresses of the pool that started this provider; the pool sets them'
  }),
  poolSlot: optional<number>({
    kind: kinds.integer(0, 65_535),
    defaultText: 'none',
    description: "This provider's slot in its pool; the pool sets it"
  }),
  powerLimit: setting<string>({
    kind: kinds.powerLimits,
    default: '',
    defaultText: 'unchanged',
    description:
      'GPU power limit while a job is running: 250W for all GPUs, or 0:250W,2:300W per GPU; the previous limit is restored afterward'
  }),
  leaveFreeGib: setting<number>({
    kind: kinds.integer(0, 1_000_000, 'GIB'),
    default: 0,
    defaultText: '5% of the disk or 2 GiB, whichever is larger',
    topic: 'disk',
    description: 'Disk space that Swarm and its jobs must leave free, in GiB'
  }),
  monthlyTrafficGib: setting<number>({
    kind: kinds.integer(0, 1_000_000, 'GIB'),
    default: 0,
    defaultText: 'no limit',
    description: 'Monthly limit on traffic for other nodes, in GiB; counts jobs, relaying, files and models'
  }),
  region: setting<string>({
    kind: kinds.text(/^([a-z0-9]+(-[a-z0-9]+)*)?$/, 'lower-case words joined by dashes, like eu or us-west', 'REGION'),
    default: '',
    defaultText: 'none',
    description: 'Region of this machine, for jobs that request one'
  }),
  priceMicroPerGpuHour: setting<number>({
    kind: kinds.integer(0, 1_000_000_000_000, 'MICRO'),
    default: 0,
    description: 'Price per GPU hour in millionths of a credit; it is only recorded, and no money is transferred'
  }),
  maxArchiveMib: setting<number>({
    kind: kinds.integer(1, 64 * 1024, 'MIB'),
    default: 512,
    topic: 'disk',
    description: "Maximum size of a job's packed working directory, in MiB"
  }),
  maxResultMib: optional<number>({
    kind: kinds.integer(1, 16 * 1024 * 1024, 'MIB'),
    defaultText: '65536, or `--max-archive-mib` if that is set lower',
    topic: 'disk',
    description:
      'Maximum size of a job result per provider, in MiB; applies to results that this machine sends and to those that it downloads for its own jobs'
  }),
  maxGrace: setting<number>({
    kind: kinds.duration(0),
    default: 5 * MINUTE_MS,
    description:
      'Maximum grace period for a stopped program to save its work, regardless of what the job requests; this time is not billed'
  }),
  attach: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description: 'Allow requesters to connect to their own running jobs with a shell, SSH or port forwarding'
  }),
  storageMib: setting<number>({
    kind: kinds.integer(1, 64 * 1024 * 1024, 'MIB'),
    default: 20 * 1024,
    topic: 'disk',
    description:
      'Disk limit for the storage of one job (`$SWARM_STORAGE`, such as checkpoints), and for the storage of all finished jobs combined, in MiB'
  }),
  savedMib: setting<number>({
    kind: kinds.integer(1, 64 * 1024 * 1024, 'MIB'),
    default: 50 * 1024,
    topic: 'disk',
    description:
      'Disk limit for the files of one job that are saved in case a provider is lost (`--min-nodes`), and for those of all finished jobs combined, in MiB'
  }),
  blobCacheMib: setting<number>({
    kind: kinds.integer(16, 64 * 1024 * 1024, 'MIB'),
    default: 20 * 1024,
    topic: 'disk',
    description: 'Size of the dataset cache, in MiB; the least recently used datasets are evicted first'
  }),
  uploadCacheMib: setting<number>({
    kind: kinds.integer(0, 64 * 1024 * 1024, 'MIB'),
    default: 4096,
    topic: 'disk',
    description: 'Size of the cache of working directories for incremental uploads, in MiB; 0 keeps none'
  }),
  modelHub: optional<string>({
    kind: kinds.text(new RegExp(`^(${HUB_ADDRESS}|none)$`), 'an address like https://huggingface.co, or none', 'URL'),
    defaultText: 'https://huggingface.co',
    topic: 'environment',
    description:
      'Hub or mirror from which this machine downloads models (`hf:OWNER/MODEL`), or none; for your own jobs it takes precedence over `HF_ENDPOINT`'
  }),
  dataHosts: setting<string[]>({
    kind: kinds.dataHosts,
    default: ['friends'],
    topic: 'environment',
    description:
      "Buckets, web servers and lesser-known registries that this machine contacts for jobs: friends (public HTTPS hosts, for your own and friends' jobs), on (for every job), off, or a list of hosts; other data passes through its requester"
  }),
  aptMirror: setting<string>({
    kind: kinds.text(/^https?:\/\/[^\s/?#@]+(\/[^\s?#]*)?$/, 'an address like https://deb.debian.org/debian', 'URL'),
    default: 'https://deb.debian.org/debian',
    topic: 'environment',
    description:
      'Mirror from which this machine downloads Debian packages (`--apt ffmpeg`), both for its own jobs and for jobs that run here'
  }),
  images: setting<string[]>({
    kind: kinds.images,
    default: ['on'],
    topic: 'environment',
    description: 'Container images that jobs may use here: on, off, or a list of registries like docker.io,ghcr.io'
  }),
  imageMib: setting<number>({
    kind: kinds.integer(16, 64 * 1024 * 1024, 'MIB'),
    default: 50 * 1024,
    topic: 'disk',
    description:
      'Size of the cache of unpacked container images, in MiB; the least recently used images are evicted first'
  }),
  volumeMib: setting<number>({
    kind: kinds.integer(0, 64 * 1024 * 1024, 'MIB'),
    default: 50 * 1024,
    topic: 'disk',
    description: 'Total size of the volumes that are kept for later jobs, in MiB; 0 disables volumes and deletes them'
  }),
  maxTermMs: setting<number>({
    kind: kinds.duration(MINUTE_MS),
    default: 7 * DAY_MS,
    description: 'Maximum lease duration for a job on this machine'
  }),
  egress: setting<'none' | 'internet'>({
    kind: kinds.oneOf(['none', 'internet']),
    default: 'none',
    topic: 'environment',
    description:
      "Outbound network access for jobs that request it: internet allows public addresses; only the full sandbox then blocks this machine's own networks"
  }),
  egressNameServers: setting<string[]>({
    kind: addressKinds.nameServers,
    default: [],
    defaultText: 'those of this machine',
    topic: 'environment',
    description: 'DNS servers for jobs with internet access'
  }),
  python: optional<string>({
    kind: kinds.text(/^[^\0]{1,4096}$/, 'the version, name or path of a Python 3.11 or newer', 'PYTHON'),
    defaultText: '3.11',
    topic: 'environment',
    description: 'Version, name or path of the Python for jobs that request no version'
  }),
  installPythons: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    topic: 'environment',
    description: 'Install another Python version, from 3.11 to 3.14, when a job requests it; each takes about 0.7 GB'
  }),
  conda: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    topic: 'environment',
    description: "Install a job's environment.yml from conda-forge, inside the job's sandbox"
  }),
  condaMirror: optional<string>({
    kind: kinds.text(/^(https?:\/\/[^\s/?#@]+(\/[^\s?#]*)?|none)$/, 'the address of a conda channel, or none', 'URL'),
    defaultText: 'conda-forge itself',
    topic: 'environment',
    description:
      'Mirror of conda-forge from which this machine downloads conda packages and the Python versions that it lacks, or none'
  }),
  build: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    topic: 'environment',
    description: 'Accept jobs that install packages from a requirements file'
  }),
  packageIndexes: setting<string[]>({
    kind: kinds.packageIndexes,
    default: ['pytorch'],
    topic: 'environment',
    description:
      "Package indexes that a job's requirements file may use: pytorch for the PyTorch indexes, or URLs; INDEX=MIRROR downloads the packages of an index from a mirror"
  }),
  maxEnvironmentsGib: setting<number>({
    kind: kinds.integer(1, 10_000, 'GIB'),
    default: 20,
    topic: 'disk',
    description:
      'Size of the cache of built environments, in GiB; the least recently used environments are evicted first'
  }),
  environmentsDir: optional<string>({
    kind: kinds.path,
    defaultText: 'layers, next to the managed Python environment',
    topic: 'environment',
    description: 'Directory for built environments, shared by all nodes of one user'
  })
}

const jobs = {
  phaseTimeoutMs: setting<number>({
    kind: kinds.duration(5000),
    default: DEFAULT_TERMS.phaseTimeoutMs,
    description: 'Timeout from lease to program start, in addition to the preparation time that providers declare'
  }),
  orphanMs: setting<number>({
    kind: kinds.duration(10_000),
    default: DEFAULT_TERMS.orphanMs,
    description:
      'How long a job can run while its requester is offline before a provider may stop it; providers allow at most one hour'
  }),
  measureGpus: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description:
      "Benchmark a stranger's GPUs for a few seconds before running the first job on them (open network only)"
  }),
  restarts: setting<number>({
    kind: kinds.integer(0, 10_000),
    default: MAX_RESTARTS,
    description: 'Maximum consecutive restarts without progress for a job with `--min-nodes` that loses providers'
  }),
  retentionMs: setting<number>({
    kind: kinds.duration(MINUTE_MS),
    default: MAX_RETENTION_MS,
    description:
      'How long a result is kept for its requester (providers allow at most 7 days), and the maximum time that the storage of a finished job is kept'
  }),
  historyDays: setting<number>({
    kind: kinds.integer(1, 36_500, 'DAYS'),
    default: 1825,
    description: 'Number of days that this node keeps its own finished jobs in its history'
  }),
  historyLogsMib: setting<number>({
    kind: kinds.integer(0, 100_000_000, 'MIB'),
    default: 5120,
    description:
      "Disk limit for the logs of this node's finished jobs, in MiB; the oldest logs are deleted first, and their jobs stay in `swarm job list`"
  })
}

/** The headings under which settings are listed. */
const GROUPS = { node, network, provider, jobs }
export type ConfigGroup = keyof typeof GROUPS
export const CONFIG_GROUPS = Object.keys(GROUPS) as ConfigGroup[]

/** Every setting by its key, from which its variable and flag follow (`meshPorts`: SWARM_MESH_PORTS, --mesh-ports). */
export const CONFIG_TABLE = { ...node, ...network, ...provider, ...jobs }

export type ConfigKey = keyof typeof CONFIG_TABLE

/** The values of all settings. Those that can be undefined are decided by the node then. */
export type Config = { [K in ConfigKey]: (typeof CONFIG_TABLE)[K] extends Setting<infer T> ? T : never }

/** All keys in the table's order. */
export const CONFIG_KEYS = Object.keys(CONFIG_TABLE) as ConfigKey[]

export function groupOf(key: ConfigKey): ConfigGroup {
  return CONFIG_GROUPS.find((group) => key in GROUPS[group]) as ConfigGroup
}

/** `meshPorts` → `SWARM_MESH_PORTS`. */
export function variableOf(key: ConfigKey): string {
  return `SWARM_${key.replaceAll(/[A-Z]/g, '_$&').toUpperCase()}`
}

/** `meshPorts` → `--mesh-ports`. The flag of a setting that is on by default switches it off: `mdns` → `--no-mdns`. */
export function flagOf(key: ConfigKey): string {
  const { default: value } = CONFIG_TABLE[key]
  return `--${value === true ? 'no-' : ''}${key.replaceAll(/[A-Z]/g, '-$&').toLowerCase()}`
}
