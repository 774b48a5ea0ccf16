/**
 * Divides the tests into the gate, which CI runs for every change, and named parts. These form two tiers: the first
 * tests Swarm's own code, and the second mainly runs other people's programs.
 */
import { isWithin } from '../../node/machine/privileged/host/within.ts'
import { local, pages, suiteOf, systemFiles } from './suite.ts'

/** What `npm test` runs besides the unit tests: each capability end to end once. */
const QUICK: readonly string[] = [
  // Jobs and maps with WireGuard and Ray, behind NAT, with one process per node, and with checkpoints.
  ...systemFiles('scripts/docs', 'tutorial', 'readme'),
  ...local('ranks', 'saving'),
  // Datasets, models and pipelines; packages; images; nodes that have dropped root privileges.
  ...local('data', 'indexes', 'images-ray', 'confined'),
  // Services, the OpenAI API and studies.
  ...local('serve', 'tune'),
  ...systemFiles('node/workloads/openai', 'python-client'),
  // The Python client, shells, the dashboard, the sandbox and the simulator.
  ...systemFiles('testnet/differential', 'call'),
  ...systemFiles('node/app', 'cli/job/exec', 'dashboard/looks'),
  ...systemFiles('node/machine/privileged', 'isolation'),
  'scripts/docs/readme.network.test.ts'
]

/** The gate's system tests. Beside those of `npm test`, it has none that takes more than 40 recorded seconds. */
const GATE: readonly string[] = [
  ...QUICK,
  // Lost or wrong results.
  ...systemFiles('testnet/differential', 'run', 'map'),
  ...local('churn'),
  ...systemFiles('node/python/_swarm_shared', 'races'),
  ...systemFiles('node/app/cli', 'apply/in-place', 'backup/backup', 'job/again', 'job/apply', 'job/copy', 'run'),
  ...systemFiles('node/jobs', 'failing-disk', 'power-cut'),
  // Money.
  ...systemFiles('node/app/cli', 'background', 'receipts'),
  // Privacy, and the provider's machine.
  ...systemFiles('testnet/guarantees', 'consent'),
  ...systemFiles('node/app', 'cli/own-node/distrust', 'client/privacy', 'connection/roots-node'),
  ...systemFiles('node/machine/privileged', 'arguments/host-paths', 'cgroup', 'levels/escapes'),
  'node/machine/privileged/monitor',
  'node/machine/privileged/sandbox',
  // Stable interfaces.
  ...systemFiles('node/app', 'cli/usage', 'client/parity', 'mcp/mcp'),
  // Others that take seconds.
  ...systemFiles('node/app/cli', 'job/forward', 'own-node/drain', 'provider/pause', 'start/signals', 'tune/tune'),
  ...systemFiles('node/app', 'service/service', 'setup/setup', 'terminal/interrupt'),
  'node/files/blob',
  'node/network'
]

/** The gate's network tests: the protocol, results and backups, stored data, money, and who may get a job. */
export const GATE_NETWORKS: readonly string[] = [
  'protocol',
  'node/files/blob',
  'node/files/transfer',
  'node/jobs/people',
  'node/jobs/running',
  'node/network/members',
  ...[
    'scripts/docs/readme',
    'node/files/storage/saver/saving',
    'node/files/storage/saver/saving-members',
    'node/app/http/released-data/0.9.0',
    'node/app/http/released-data/0.9.0-results',
    'node/jobs/wallet/channels'
  ].map((name) => `${name}.network.test.ts`)
]

/** Files and directories of system tests. If several name a file, the longest path decides. */
const FIRST_TIER = {
  gate: GATE,
  /** The network tests that the gate lacks. */
  networks: [],
  /** The command line, the dashboard, the manual and the simulator. */
  interfaces: [
    'node/app',
    'node/core',
    'node/jobs',
    'node/python',
    'node/deputies',
    'scripts/docs',
    'scripts/runner',
    'testnet/cli',
    'testnet/experiment',
    'testnet/replay',
    'testnet/sim',
    'testnet/virtual',
    ...local('attach', 'dashboard', 'debug', 'dev', 'hold', 'machines', 'map', 'notebook', 'ports', 'uploads'),
    ...local('data-files', 'forget', 'job', 'leaving', 'storage', 'unshared', 'users', 'volumes')
  ],
  /** Promises for every workload, lost providers, payment and NAT. */
  guarantees: [
    'testnet/deputies',
    'testnet/guarantees',
    'testnet/nemesis',
    'testnet/soak',
    ...local('closed-network', 'direct', 'down', 'elastic', 'faults', 'homes', 'homes-jobs', 'homes-lab', 'mdns'),
    ...local('payment', 'phone-call', 'proxy', 'removal', 'shared', 'streams', 'testnet', 'watchdog', 'weather')
  ],
  /** Sandboxes with and without root, images and leases. */
  sandboxes: [
    'node/lease',
    'node/machine',
    'testnet/rootless',
    ...systemFiles('testnet', 'demo'),
    ...local('confined-offer', 'gpu', 'gpu-together', 'idle-gpus', 'images')
  ]
} satisfies Record<string, readonly string[]>

/** Each of these files has a row in `SUBJECTS` of coverage.ts, which says when it runs. */
const SECOND_TIER = {
  /** Slurm, Kubernetes and the container image. */
  clusters: ['testnet/clusters', ...pages('clusters'), ...systemFiles('testnet/rootless', 'image')],
  /** Installations from a clone and from the npm package, and updates from the last release. */
  installs: [
    ...systemFiles('scripts', 'bootstrap', 'bundle', 'bundle-cli', 'package', 'setup/sudo'),
    ...systemFiles('testnet/rootless', 'demo'),
    ...local('released')
  ],
  /** torch and the inference engines: fine-tuning, serving, `--sync` and GPUs. */
  models: [
    'node/app/engines',
    'testnet/gpu',
    'testnet/scalars',
    'testnet/sync',
    'testnet/tuning',
    ...systemFiles('testnet', 'nemesis/heavy', 'rootless/training'),
    ...pages('embed', 'fine-tune', 'serving', 'training'),
    ...local('finetune', 'model-kinds', 'split-placement', 'split-weights', 'spread-model', 'spread-model-split'),
    ...local('sync', 'vllm', 'vllm-driver')
  ],
  /** Users' programs and tools: the examples, Ray, installers of Python packages, Jupyter and S3. */
  programs: [
    'node/files/buckets',
    'node/workloads/studies',
    'testnet/differential',
    'testnet/examples',
    ...systemFiles('node/app/cli/run', 'bucket-output', 'buckets'),
    ...pages('dependencies'),
    ...local('autoscaling', 'jupyterlab', 'launchers', 'ray-libraries', 'ray-on-demand', 'ray-versions', 'world'),
    ...local('conda', 'environment', 'packages', 'project', 'python', 'setup', 'source-builds')
  ]
} satisfies Record<string, readonly string[]>

export const PARTS = { ...FIRST_TIER, ...SECOND_TIER }

export type PartName = keyof typeof PARTS
export const PART_NAMES = Object.keys(PARTS) as PartName[]

/** Undefined if the file has to be added to `PARTS`. */
export function partOf(file: string): PartName | undefined {
  if (suiteOf(file) === 'network') return GATE_NETWORKS.some((path) => isWithin(file, path)) ? 'gate' : 'networks'
  if (suiteOf(file) !== 'system') return 'gate'
  const matches = PART_NAMES.flatMap((part) =>
    PARTS[part].filter((path) => isWithin(file, path)).map(({ length }) => ({ part, length }))
  )
  return matches.toSorted((a, b) => b.length - a.length)[0]?.part
}

export function tierOf(file: string): 1 | 2 {
  const part = partOf(file)
  return part !== undefined && part in SECOND_TIER ? 2 : 1
}

/** Whether `npm test` runs the file. */
export function isQuick(file: string): boolean {
  return suiteOf(file) === 'unit' || QUICK.includes(file)
}
