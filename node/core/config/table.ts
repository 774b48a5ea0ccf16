/**
 * The table of all settings. Types, defaults, variables (`SWARM_MESH_PORTS`), flags (`--mesh-ports`), documents and error
 * messages are derived from it. A new setting is one more entry here, and `npm run gen` updates the documents.
 */
import { networkInterfaces } from 'node:os'
import { DEFAULT_TERMS, MAX_RESTARTS, MAX_RETENTION_MS } from '../../../protocol/limits.ts'
import { DAY_MS, MINUTE_MS } from '../text/duration.ts'
import { NETWORK_NAME, NETWORK_NAME_IN_WORDS, USUAL_NETWORK } from '../../../protocol/network/names.ts'
import * as addressKinds from './address-kinds.ts'
import * as kinds from './kinds.ts'
import type { Kind } from './kinds.ts'
import { defaultDataDir } from './paths.ts'

/** One setting. */
export interface Setting<T> {
  kind: Kind<NonNullable<T>>
  /** A function if the default depends on the machine. */
  default: T | ((env: NodeJS.ProcessEnv) => T)
  /** The default in words, needed if it is a function or absent. */
  defaultText?: string
  /** One sentence for people, without a full stop at its end. */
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
    description: "Folder for this node's identity, journal and results; each node needs its own"
  }),
  apiSocket: optional<string>({
    kind: kinds.path,
    defaultText: 'swarm.sock in the data folder',
    description: 'Unix socket over which the CLI talks to its node'
  }),
  eventLog: optional<string>({
    kind: kinds.path,
    defaultText: 'events.ndjson in the data folder',
    description: 'File that receives every event as one line of JSON'
  }),
  metrics: setting<boolean>({
    kind: kinds.boolean,
    default: false,
    description: 'Keep Prometheus metrics of the node, libp2p and GossipSub, for GET /v1/metrics on its socket'
  }),
  logLevel: setting<'trace' | 'debug' | 'info' | 'warn' | 'error' | 'silent'>({
    kind: kinds.oneOf(['trace', 'debug', 'info', 'warn', 'error', 'silent']),
    default: 'info',
    description: 'How much the node logs to standard error'
  }),
  name: setting<string>({
    kind: kinds.text(
      /^[A-Za-z0-9][A-Za-z0-9._-]{0,31}$/,
      '1 to 32 letters, digits, dots, dashes or underscores',
      'NAME'
    ),
    // Not the host's own name, which often has that of its owner.
    default: '',
    defaultText: "two words that follow from the node's key",
    description: 'Name that others see beside the peer id; it need not be unique'
  }),
  notify: setting<string[]>({
    kind: kinds.notifyTargets,
    default: [],
    description:
      'Who is told when a job of this node has ended, and when this machine is no longer offered: desktop, a web address, or a program'
  }),
  webOrigins: setting<string[]>({
    kind: kinds.webOrigins,
    default: [],
    defaultText: 'pages of this machine (localhost)',
    description:
      "Whose web pages may use the services of this node, besides those of this machine; they need its key too. '*' means all"
  })
}

const network = {
  listen: setting<string[]>({
    kind: addressKinds.addresses,
    default: () => ['/ip4/0.0.0.0/tcp/4101', ...(hasIpv6() ? ['/ip6/::/tcp/4101'] : [])],
    defaultText: '/ip4/0.0.0.0/tcp/4101, and /ip6/::/tcp/4101 if the machine has IPv6',
    description: 'Addresses to listen on; port 0 takes any free one'
  }),
  announce: setting<string[]>({
    kind: addressKinds.addresses,
    default: [],
    defaultText: 'the addresses that the node finds itself',
    description: 'Addresses at which others dial this node; name them if you forward ports on a router by hand'
  }),
  bootstrap: setting<string[]>({
    kind: addressKinds.peerAddresses,
    default: [],
    description: 'Nodes to join the network through, besides remembered ones and those that mDNS finds'
  }),
  network: setting<string>({
    kind: kinds.text(NETWORK_NAME, NETWORK_NAME_IN_WORDS, 'NAME'),
    default: USUAL_NETWORK,
    description:
      'Name of the network; messages from other networks are not accepted. A closed one is entered with `swarm join`'
  }),
  projectKey: optional<string>({
    kind: kinds.projectKey,
    defaultText: 'none',
    description:
      'The key of a project, as `swarm project add` prints it: this node enters its network, and friends of its owner take its jobs'
  }),
  networkFile: optional<string>({
    kind: kinds.path,
    defaultText: 'the one that comes with Swarm, if the network has keepers',
    description: 'File with the keepers and seeds of an open network; newer versions of it come by themselves'
  }),
  profile: setting<'public' | 'testnet'>({
    kind: kinds.oneOf(['public', 'testnet']),
    default: 'public',
    description:
      "testnet dials private and loopback addresses of other nodes; public dials private ones only in this machine's own networks"
  }),
  mdns: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description: 'Find nodes in the same local network'
  }),
  publicDht: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description:
      "Find nodes of the open network, and of closed ones, in BitTorrent's public DHT, where the address of a node that others can reach is listed too"
  }),
  dhtNodes: setting<string[]>({
    kind: addressKinds.endpoints,
    default: [],
    defaultText: 'well-known ones',
    description: 'Nodes of the public DHT where searches begin, or of one of your own'
  }),
  maxConnections: setting<number>({
    kind: kinds.integer(8, 10_000),
    default: 300,
    description: 'Most connections to other nodes at one time'
  }),
  relayMbps: setting<number>({
    kind: kinds.integer(0, 100_000, 'MBPS'),
    default: 20,
    description:
      'Most Mbit/s passed on between nodes behind routers, and as much again for tunnels of jobs; 0 switches both off'
  }),
  mapPorts: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description: "Ask the home router to forward this node's ports, by NAT-PMP or UPnP"
  }),
  meshPorts: setting<kinds.PortRange>({
    kind: kinds.portRange,
    default: { first: 51_820, last: 51_899 },
    description: 'UDP ports for WireGuard, one for each job that runs here; the ones to forward if you do so by hand'
  })
}

const provider = {
  offer: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description: 'Run jobs of others on this machine, as far as they are allowed'
  }),
  allow: setting<string[]>({
    kind: kinds.allowed,
    default: [],
    defaultText: 'friends',
    description:
      "Whose jobs may run here, besides this node's own: me (nobody else's), friends, everyone ('*'), or single nodes by peer id, which may come with me or friends"
  }),
  gpuIds: optional<string[]>({
    kind: kinds.gpuIds,
    defaultText: 'all',
    description: 'GPUs that are offered'
  }),
  claimGpus: setting<string>({
    kind: kinds.claimedGpus,
    default: '',
    defaultText: 'none',
    description:
      'GPUs that this machine declares without having them, for tests; only jobs that accept claimed GPUs use them'
  }),
  cpus: optional<number>({
    kind: kinds.integer(1, 4096),
    defaultText: "all of the machine's",
    description: 'CPU cores that are offered, shared out over the GPUs and the jobs without GPUs'
  }),
  cpuUnitCores: optional<number>({
    kind: kinds.integer(0, 4096),
    defaultText: 'a quarter',
    description: 'CPU cores for jobs without GPUs, on a machine with GPUs; 0 leaves all to the GPUs'
  }),
  memoryMib: optional<number>({
    kind: kinds.memoryMib,
    defaultText: "80 % of the machine's",
    description: 'Memory that is offered, in MiB; at most 90 % of what the machine has'
  }),
  hours: setting<string>({
    kind: kinds.hours,
    default: '',
    defaultText: 'always',
    description:
      'When this machine takes jobs, in its local time: 22-8, or mon-fri 18-8, sat-sun; jobs that ask for more time with --max-time are refused'
  }),
  overtime: setting<number>({
    kind: kinds.duration(0),
    default: 0,
    defaultText: 'none',
    description: 'How long jobs may go on after the end of these hours'
  }),
  powerLimit: setting<string>({
    kind: kinds.powerLimits,
    default: '',
    defaultText: "the GPUs' own",
    description:
      'Most power that a GPU draws while a job runs on it: 250W for each, or 0:250W,2:300W for some; the earlier limit is given back'
  }),
  leaveFreeGib: setting<number>({
    kind: kinds.integer(0, 1_000_000, 'GIB'),
    default: 0,
    defaultText: '5 % of the disk, or 2 GiB if that is more',
    description: 'Disk that Swarm and its jobs leave free for you, in GiB'
  }),
  monthlyTrafficGib: setting<number>({
    kind: kinds.integer(0, 1_000_000, 'GIB'),
    default: 0,
    defaultText: 'no limit',
    description: 'Most GiB that this machine exchanges for others in a month: jobs, relays, files and models together'
  }),
  region: setting<string>({
    kind: kinds.text(/^([a-z0-9]+(-[a-z0-9]+)*)?$/, 'lower-case words joined by dashes, like eu or us-west', 'REGION'),
    default: '',
    defaultText: 'none',
    description: 'Region of this machine, for jobs that ask for one'
  }),
  priceMicroPerGpuHour: setting<number>({
    kind: kinds.integer(0, 1_000_000_000_000, 'MICRO'),
    default: 0,
    description: 'Price of a GPU hour in millionths of a credit; it is recorded, and no money moves'
  }),
  maxArchiveMib: setting<number>({
    kind: kinds.integer(1, 64 * 1024, 'MIB'),
    default: 512,
    description: 'Largest packed working directory that is accepted, in MiB'
  }),
  maxResultMib: optional<number>({
    kind: kinds.integer(1, 16 * 1024 * 1024, 'MIB'),
    defaultText: '65536, or as much as a lower `--max-archive-mib`',
    description:
      'Largest result of a job, in MiB: what each provider may send back, and what this node takes of each for its own jobs'
  }),
  maxGrace: setting<number>({
    kind: kinds.duration(0),
    default: 5 * MINUTE_MS,
    description:
      'The longest that a stopped program may take to save its work here, whatever its job asks for; this time is not paid'
  }),
  attach: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description: 'Let requesters into their own running jobs here, with a shell, SSH or connections to ports'
  }),
  storageMib: setting<number>({
    kind: kinds.integer(1, 64 * 1024 * 1024, 'MIB'),
    default: 20 * 1024,
    description:
      'Most disk that the storage of one run (`$SWARM_STORAGE`, such as checkpoints) may take here, and that of all ended runs together, in MiB'
  }),
  savedMib: setting<number>({
    kind: kinds.integer(1, 64 * 1024 * 1024, 'MIB'),
    default: 50 * 1024,
    description:
      'Most disk for the files of one run that are saved in case a provider is lost (`--min-nodes`), and for those of all ended runs together, in MiB'
  }),
  blobCacheMib: setting<number>({
    kind: kinds.integer(16, 64 * 1024 * 1024, 'MIB'),
    default: 20 * 1024,
    description: 'Disk for data sets that are kept between jobs, in MiB; the least recently used go first'
  }),
  modelHub: optional<string>({
    kind: kinds.text(new RegExp(`^(${HUB_ADDRESS}|none)$`), 'an address like https://huggingface.co, or none', 'URL'),
    defaultText: 'https://huggingface.co',
    description:
      'Where this machine fetches the models that jobs name (`hf:OWNER/MODEL`): the hub or a mirror of it, or none; for your own jobs it counts before `HF_ENDPOINT`'
  }),
  aptMirror: setting<string>({
    kind: kinds.text(/^https?:\/\/[^\s/?#@]+(\/[^\s?#]*)?$/, 'an address like https://deb.debian.org/debian', 'URL'),
    default: 'https://deb.debian.org/debian',
    description:
      'Mirror of Debian from which this machine fetches the packages of jobs (`--apt ffmpeg`), for its own jobs and for those that run here'
  }),
  images: setting<string[]>({
    kind: kinds.images,
    default: ['on'],
    description: 'Container images in which jobs may run here: on, off, or registries like docker.io,ghcr.io'
  }),
  imageMib: setting<number>({
    kind: kinds.integer(16, 64 * 1024 * 1024, 'MIB'),
    default: 50 * 1024,
    description: 'Disk for unpacked images that are kept between jobs, in MiB; the least recently used go first'
  }),
  maxTermMs: setting<number>({
    kind: kinds.duration(MINUTE_MS),
    default: 7 * DAY_MS,
    description: 'Longest time for which a job may lease this machine'
  }),
  egress: setting<'none' | 'internet'>({
    kind: kinds.oneOf(['none', 'internet']),
    default: 'none',
    description:
      "What jobs may reach through this machine if they ask for it: internet means public addresses, never this machine's own networks"
  }),
  egressNameServers: setting<string[]>({
    kind: addressKinds.nameServers,
    default: [],
    defaultText: "the machine's own",
    description: 'Name servers for jobs that may reach the internet'
  }),
  python: optional<string>({
    kind: kinds.text(/^[^\0]{1,4096}$/, 'the version, name or path of a Python 3.11 or newer', 'PYTHON'),
    defaultText: 'the first suitable one',
    description: 'Python from which the managed environment is made'
  }),
  build: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description: 'Install what the requirements file of a job lists; without this, jobs that have one are refused'
  }),
  packageIndexes: setting<string[]>({
    kind: kinds.packageIndexes,
    default: ['pytorch'],
    description:
      "Package indexes that the requirements file of a job may name: pytorch for PyTorch's own, or addresses; with INDEX=MIRROR its packages come from a mirror"
  }),
  maxEnvironmentsGib: setting<number>({
    kind: kinds.integer(1, 10_000, 'GIB'),
    default: 20,
    description: 'Disk for built environments, in GiB; the least recently used go first'
  }),
  environmentsDir: optional<string>({
    kind: kinds.path,
    defaultText: 'layers beside the managed Python environment',
    description: 'Folder of built environments, shared by the nodes of one user'
  })
}

const jobs = {
  phaseTimeoutMs: setting<number>({
    kind: kinds.duration(5000),
    default: DEFAULT_TERMS.phaseTimeoutMs,
    description:
      "How long a job's providers may take from their leases to the program's start, besides the preparation that they declare"
  }),
  orphanMs: setting<number>({
    kind: kinds.duration(10_000),
    default: DEFAULT_TERMS.orphanMs,
    description:
      'How long a job may run without its requester signing for the use, before a provider may end it. Providers grant an hour at most'
  }),
  measureGpus: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description: 'Measure the GPUs of strangers for some seconds before the first job there (only in the network open)'
  }),
  restarts: setting<number>({
    kind: kinds.integer(0, 10_000),
    default: MAX_RESTARTS,
    description:
      'How many times in a row a job with `--min-nodes` may start again after lost providers without having got further'
  }),
  retentionMs: setting<number>({
    kind: kinds.duration(MINUTE_MS),
    default: MAX_RETENTION_MS,
    description:
      'How long a result is kept for its requester (providers grant 7 days at most), and the longest that storage of an ended run is kept'
  }),
  historyDays: setting<number>({
    kind: kinds.integer(1, 36_500, 'DAYS'),
    default: 1825,
    description: 'How many days this node remembers its own jobs after their end'
  }),
  historyLogsMib: setting<number>({
    kind: kinds.integer(0, 100_000_000, 'MIB'),
    default: 5120,
    description:
      'Disk for the logs of its own ended jobs, in MiB; the oldest logs go first. `swarm job list` still shows their jobs'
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
