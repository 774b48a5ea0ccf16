/** Divides the tests into the gate, which CI runs for every change, and named parts. */
import { isWithin } from '../../node/machine/privileged/host/within.ts'
import { suiteOf, systemFiles } from './suite.ts'

/** What `npm test` runs besides the unit tests: each capability end to end once. */
const QUICK: readonly string[] = [
  // Jobs and maps with WireGuard and Ray, behind NAT, with one process per node, and with checkpoints.
  ...systemFiles('scripts/docs', 'tutorial', 'readme'),
  ...systemFiles('testnet/local', 'ranks', 'saving'),
  // Datasets, models and pipelines; packages; images; nodes that have dropped root privileges.
  ...systemFiles('testnet/local', 'data', 'indexes', 'images-ray', 'confined'),
  // Services, the OpenAI API and studies.
  ...systemFiles('testnet/local', 'serve', 'tune'),
  ...systemFiles('node/workloads/openai', 'python-client'),
  // The Python client, shells, the dashboard, the sandbox and the simulator.
  ...systemFiles('testnet/differential', 'call'),
  ...systemFiles('node/app', 'cli/job/exec', 'dashboard/looks'),
  ...systemFiles('node/machine/privileged', 'isolation'),
  'scripts/docs/readme.network.test.ts'
]

/** The gate also has all unit, Python and network tests. */
const GATE: readonly string[] = [
  ...QUICK,
  // Lost or wrong results.
  ...systemFiles('testnet/differential', 'run', 'map'),
  ...systemFiles('testnet/guarantees', 'snapshot', 'transfers'),
  ...systemFiles('testnet/nemesis', 'restarts'),
  ...systemFiles('testnet/local', 'churn', 'data-files', 'job', 'leaving', 'storage', 'unshared'),
  ...systemFiles('node/python/_swarm_shared', 'shared'),
  ...systemFiles('node/app/cli', 'apply/in-place', 'backup/backup', 'job/again', 'job/apply', 'job/copy', 'run'),
  ...systemFiles('node/jobs', 'failing-disk', 'power-cut'),
  // Money.
  ...systemFiles('testnet/guarantees', 'costs'),
  ...systemFiles('node/app/cli', 'background', 'receipts', 'strangers'),
  // Privacy, and the provider's machine.
  ...systemFiles('testnet/guarantees', 'consent'),
  ...systemFiles('testnet/local', 'forget'),
  ...systemFiles('node/app', 'cli/own-node/distrust', 'client/privacy'),
  ...systemFiles('node/app/connection', 'roots-node', 'shell/offer'),
  ...systemFiles('node/machine/privileged', 'arguments/host-paths', 'cgroup', 'levels/escapes'),
  'node/machine/privileged/monitor',
  'node/machine/privileged/sandbox',
  // Stable interfaces.
  ...systemFiles('node/app/cli', 'commands', 'usage'),
  ...systemFiles('node/app', 'client/parity', 'mcp/mcp'),
  // Others that take seconds.
  ...systemFiles('node/app/cli', 'job/forward', 'own-node/drain', 'provider/pause', 'start/signals', 'tune/tune'),
  ...systemFiles('node/app', 'service/service', 'setup/setup', 'terminal/interrupt'),
  'node/files/blob',
  'node/network',
  'scripts/runner'
]

/** Files and directories of system tests. If several name a file, the longest path decides. */
export const PARTS = {
  gate: GATE,
  /** The command line, the dashboard, the manual and the simulator. */
  interfaces: [
    'node/app',
    'node/core',
    'node/files',
    'node/jobs',
    'node/python',
    'node/workloads',
    'node/deputies',
    'scripts/docs',
    'testnet/cli',
    'testnet/experiment',
    'testnet/replay',
    'testnet/sim',
    'testnet/virtual',
    ...systemFiles('testnet/local', 'attach', 'dashboard', 'debug', 'dev', 'hold', 'jupyterlab', 'machines', 'map'),
    ...systemFiles('testnet/local', 'notebook', 'ports', 'uploads', 'users', 'volumes')
  ],
  /** Promises for every workload, lost providers, payment and NAT. */
  guarantees: [
    'testnet/deputies',
    'testnet/guarantees',
    'testnet/nemesis',
    'testnet/soak',
    ...systemFiles('testnet/local', 'closed-network', 'direct', 'down', 'elastic', 'faults', 'homes', 'homes-jobs'),
    ...systemFiles(
      'testnet/local',
      'homes-lab',
      'mdns',
      'payment',
      'phone-call',
      'proxy',
      'removal',
      'shared',
      'streams'
    ),
    ...systemFiles('testnet/local', 'released', 'testnet', 'watchdog', 'weather')
  ],
  /** Sandboxes with and without root, images and leases. */
  sandboxes: [
    'node/lease',
    'node/machine',
    'testnet/rootless',
    ...systemFiles('testnet', 'demo', 'local/confined-offer', 'local/images')
  ],
  /** Slurm, Kubernetes and the npm package. */
  clusters: [
    'testnet/clusters',
    ...systemFiles('scripts', 'bootstrap', 'bundle', 'bundle-cli', 'package', 'setup/sudo')
  ],
  /** Fine-tuning, serving, `--sync` and GPUs. */
  models: [
    'testnet/gpu',
    'testnet/scalars',
    'testnet/sync',
    'testnet/tuning',
    ...systemFiles('testnet/local', 'finetune', 'gpu', 'gpu-together', 'model-kinds', 'split-placement'),
    ...systemFiles('testnet/local', 'idle-gpus'),
    ...systemFiles(
      'testnet/local',
      'split-weights',
      'spread-model',
      'spread-model-split',
      'sync',
      'vllm',
      'vllm-driver'
    )
  ],
  /** Users' programs: the examples, comparisons with local runs, Ray and Python environments. */
  programs: [
    'testnet/differential',
    'testnet/examples',
    ...systemFiles('testnet/local', 'autoscaling', 'launchers', 'ray-libraries', 'ray-on-demand', 'ray-versions'),
    ...systemFiles('testnet/local', 'conda', 'environment', 'packages', 'project', 'python', 'setup', 'source-builds'),
    ...systemFiles('testnet/local', 'world')
  ]
} satisfies Record<string, readonly string[]>

export type PartName = keyof typeof PARTS
export const PART_NAMES = Object.keys(PARTS) as PartName[]

/** Undefined if the file has to be added to `PARTS`. */
export function partOf(file: string): PartName | undefined {
  if (suiteOf(file) !== 'system') return 'gate'
  const matches = PART_NAMES.flatMap((part) =>
    PARTS[part].filter((path) => isWithin(file, path)).map(({ length }) => ({ part, length }))
  )
  return matches.toSorted((a, b) => b.length - a.length)[0]?.part
}

/** Whether `npm test` runs the file. */
export function isQuick(file: string): boolean {
  return suiteOf(file) === 'unit' || QUICK.includes(file)
}
