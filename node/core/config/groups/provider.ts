import { SANDBOX_SETTINGS, type SandboxSetting } from '../../offering/sandbox.ts'
import { DAY_MS, MINUTE_MS } from '../../text/duration.ts'
import * as addressKinds from '../address-kinds.ts'
import { optional, setting } from '../definition.ts'
import * as kinds from '../kinds.ts'
import * as quantities from '../quantities.ts'
import { MAX_PRICE_MICRO } from '../../offering/price.ts'

/** The regex source that matches a model hub's URL. */
export const HUB_ADDRESS = String.raw`https?:\/\/[A-Za-z0-9[][A-Za-z0-9.:[\]-]*(\/[A-Za-z0-9._~-]+)*\/?`

/** The settings of a node in its role as a provider. */
export const provider = {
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
      "Who may run jobs here, besides this node: me (nobody else), friends, everyone ('*'), or peer IDs and member:NAME, which can be combined with me or friends"
  }),
  sandbox: setting<SandboxSetting>({
    kind: kinds.oneOf(SANDBOX_SETTINGS),
    default: 'full',
    topic: 'common',
    description:
      'Sandbox for jobs: full needs root, and auto takes the best that works. With userns or process, only you and your friends can run jobs, which may reach the internet and your local network, and at worst run any command as you'
  }),
  confine: optional<boolean>({
    kind: kinds.boolean,
    defaultText: 'if it serves strangers',
    topic: 'common',
    description:
      'Run the node without root and with home directories hidden, beside a small monitor that keeps root; it stays on until `swarm config unset confine`, and false lets it serve strangers as root'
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
    kind: quantities.memoryMib,
    defaultText: "80% of the machine's memory",
    topic: 'common',
    description: "Memory to offer; at most 90% of the machine's memory"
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
    kind: quantities.duration(0),
    default: 0,
    defaultText: 'none',
    description: 'How long jobs may keep running after the end of `--hours`'
  }),
  keepAwake: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    topic: 'common',
    description: 'Keep the machine from suspending while it runs a job'
  }),
  for: optional<number>({
    kind: quantities.duration(10_000),
    defaultText: 'until it is stopped',
    topic: 'common',
    description:
      'How long the node runs, like 8h; it drains in time, so that checkpoints and results leave before it exits'
  }),
  shutdownTimeout: optional<number>({
    kind: quantities.duration(2000, DAY_MS),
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
    kind: quantities.gib(0, 1_000_000),
    default: 0,
    defaultText: '5% of the disk or 2 GiB, whichever is larger',
    topic: 'disk',
    description: 'Disk space that Swarm and its jobs must leave free'
  }),
  windowsDrive: optional<string>({
    kind: kinds.path,
    defaultText: '/mnt/c in WSL',
    topic: 'disk',
    description: "The Windows drive that holds WSL's disk, and limits its free space"
  }),
  monthlyTrafficGib: setting<number>({
    kind: quantities.gib(0, 1_000_000),
    default: 0,
    defaultText: 'no limit',
    description: 'Monthly limit on traffic for other nodes; counts jobs, relaying, files and models'
  }),
  region: setting<string>({
    kind: kinds.text(/^([a-z0-9]+(-[a-z0-9]+)*)?$/, 'lower-case words joined by dashes, like eu or us-west', 'REGION'),
    default: '',
    defaultText: 'none',
    description: 'Region of this machine, for jobs that request one'
  }),
  price: optional<string>({
    kind: kinds.price,
    topic: 'price',
    defaultText: 'none',
    description:
      'Price per GPU hour, like 0.40USD, or in credits without a currency; it overrides the price in millionths'
  }),
  chargeFriends: setting<boolean>({
    kind: kinds.boolean,
    default: false,
    topic: 'price',
    description: 'Charge friends a price in a currency too; your own machines never pay'
  }),
  priceMicroPerGpuHour: setting<number>({
    kind: kinds.integer(0, MAX_PRICE_MICRO, 'MICRO'),
    default: 0,
    topic: 'price',
    description: 'Price per GPU hour in millionths of a credit; it is only recorded, and no money is transferred'
  }),
  maxArchiveMib: setting<number>({
    kind: quantities.mib(1, 64 * 1024),
    default: 512,
    topic: 'disk',
    description: "Maximum size of a job's packed working directory"
  }),
  maxResultMib: optional<number>({
    kind: quantities.mib(1, 16 * 1024 * 1024),
    defaultText: '64GiB, or `--max-archive` if that is set lower',
    topic: 'disk',
    description:
      'Maximum size of a job result per provider; applies to results that this machine sends and to those that it downloads for its own jobs'
  }),
  maxGrace: setting<number>({
    kind: quantities.duration(0),
    default: 5 * MINUTE_MS,
    description:
      'Maximum grace period for a stopped program to save its work, regardless of what the job requests; it is billed only if the job pays money, and then not its first 37 s'
  }),
  attach: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description: 'Allow requesters to connect to their own running jobs with a shell, SSH or port forwarding'
  }),
  sharedDirs: setting<'off' | 'trusted' | 'anyone'>({
    kind: kinds.oneOf(['off', 'trusted', 'anyone']),
    default: 'trusted',
    topic: 'environment',
    description:
      'Whose multi-node jobs may share a directory, which gives them a FUSE mount; trusted means you, friends, peers allowed by ID, and the members of a private network'
  }),
  shareStatus: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description:
      "Let friends and the members of a private network see Swarm's use of the GPUs, the queue and this machine's warning codes"
  }),
  storageMib: setting<number>({
    name: 'max-storage',
    kind: quantities.mib(1, 64 * 1024 * 1024),
    default: 20 * 1024,
    topic: 'disk',
    description:
      'Disk limit for the storage of one job (`$SWARM_STORAGE`, such as checkpoints), and for the storage of all finished jobs combined'
  }),
  savedMib: setting<number>({
    name: 'max-saved',
    kind: quantities.mib(0, 64 * 1024 * 1024),
    default: 50 * 1024,
    topic: 'disk',
    description:
      "Disk limit for one job's backup, and for those of all finished jobs combined; 0 turns backups off, also for `--min-nodes`"
  }),
  blobCacheMib: setting<number>({
    kind: quantities.mib(16, 64 * 1024 * 1024),
    default: 20 * 1024,
    topic: 'disk',
    description: 'Size of the dataset cache; the least recently used datasets are evicted first'
  }),
  uploadCacheMib: setting<number>({
    kind: quantities.mib(0, 64 * 1024 * 1024),
    default: 4096,
    topic: 'disk',
    description: 'Size of the cache of working directories for incremental uploads; 0 keeps none'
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
    name: 'image-cache',
    kind: quantities.mib(16, 64 * 1024 * 1024),
    default: 50 * 1024,
    topic: 'disk',
    description: 'Size of the cache of unpacked container images; the least recently used images are evicted first'
  }),
  volumeMib: setting<number>({
    name: 'volume-cache',
    kind: quantities.mib(0, 64 * 1024 * 1024),
    default: 50 * 1024,
    topic: 'disk',
    description: 'Total size of the volumes that are kept for later jobs; 0 disables volumes and deletes them'
  }),
  deputies: setting<'off' | 'friends' | 'members'>({
    kind: kinds.oneOf(['off', 'friends', 'members']),
    default: 'off',
    topic: 'deputies',
    description:
      "Whose deputies this machine runs, which manage their detached work: off, friends, or members (a private network's members, and friends)"
  }),
  deputyPorts: setting<string>({
    kind: kinds.deputyPorts,
    default: 'none',
    topic: 'deputies',
    description:
      "Ports on which deputies' services may accept API keys, one for each deputy, like 8100-8109 or 127.0.0.1:8100-8109"
  }),
  maxDeputies: setting<number>({
    kind: kinds.integer(1, 1000),
    default: 8,
    topic: 'deputies',
    description: 'Maximum number of deputies on this machine'
  }),
  deputyMemoryMib: setting<number>({
    name: 'deputy-memory',
    kind: quantities.mib(256, 1024 * 1024),
    default: 768,
    topic: 'deputies',
    description: 'Memory limit of each deputy'
  }),
  deputyDiskMib: setting<number>({
    name: 'deputy-disk',
    kind: quantities.mib(16, 64 * 1024 * 1024),
    default: 50 * 1024,
    topic: 'deputies',
    description: "Quota for each deputy's uploads, results and backups"
  }),
  deputyIdleMs: setting<number>({
    name: 'deputy-idle',
    kind: quantities.duration(1000),
    default: 10 * MINUTE_MS,
    topic: 'deputies',
    description: 'Time after which a deputy without work stops, until its user needs it again'
  }),
  maxTermMs: setting<number>({
    kind: quantities.duration(MINUTE_MS),
    default: 7 * DAY_MS,
    description: 'Maximum lease duration for a job on this machine'
  }),
  endIdleMs: optional<number>({
    name: 'end-idle',
    kind: quantities.duration(30_000),
    defaultText: 'never',
    topic: 'jobs',
    description: "End a job whose GPUs have been idle for this long, if another user's queued job needs them"
  }),
  maxOrphanMs: optional<number>({
    kind: quantities.duration(MINUTE_MS),
    defaultText: 'none',
    description: 'The longest that a job on this machine is safe from eviction while its requester is offline'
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
    kind: quantities.gib(1, 10_000),
    default: 20,
    topic: 'disk',
    description: 'Size of the cache of built environments; the least recently used environments are evicted first'
  }),
  environmentsDir: optional<string>({
    kind: kinds.path,
    defaultText: 'layers, next to the managed Python environment',
    topic: 'environment',
    description: 'Directory for built environments, shared by all nodes of one user'
  })
}
