/**
 * Maps changed files to the system tests that cover them. These tests run Swarm as a subprocess, so their imports show
 * only a part of what they cover, and a table has the rest.
 */
import { dirname } from 'node:path'
import { isWithin } from '../../node/machine/privileged/host/within.ts'
import { importsOf, isTestFile, readSources, resolveImport, type Sources } from '../imports.ts'
import { suiteOf, systemFiles } from './suite.ts'

const local = (...names: string[]): string[] => systemFiles('testnet/local', ...names)
const rootless = (...names: string[]): string[] => systemFiles('testnet/rootless', ...names)
const cli = (...names: string[]): string[] => systemFiles('node/app/cli', ...names)
const differential = (name: string): string => `testnet/differential/${name}.system.test.ts`

const NPM_PACKAGE_TESTS = ['scripts/package.system.test.ts', 'scripts/bundle.system.test.ts', ...cli('update/package')]
const RELEASE_TESTS = local('released')
const RESTART_TESTS = 'testnet/nemesis'
const PROVIDER_LOSS_TESTS = [...local('faults', 'elastic', 'leaving', 'churn'), RESTART_TESTS]
const NAT_TESTS = local('homes', 'homes-jobs', 'direct', 'phone-call', 'weather', 'homes-lab')
const PYTHON_PACKAGE_TESTS = [
  ...local('environment', 'packages', 'project', 'python', 'conda', 'source-builds', 'vllm-driver'),
  ...['packages', 'installers', 'added', 'setup-script', 'local-environment', 'torch-build'].map(differential)
]
const ENGINE_TESTS = [
  ...local('model-kinds', 'spread-model', 'spread-model-split', 'vllm'),
  'testnet/examples/serve',
  ...['serving', 'serving-chat', 'serving-export'].map((name) => `testnet/tuning/${name}.system.test.ts`)
]
const CONFINED_TESTS = [
  ...local('confined', 'confined-offer'),
  ...cli('grant/grant', 'start/confined', 'start/strangers')
]
const MANAGED_NETWORK_TESTS = [
  ...cli('network/managed', 'network/founding'),
  ...local('removal'),
  'testnet/guarantees/removal.system.test.ts',
  'scripts/docs/pages/lab.system.test.ts'
]
const MANUAL_TESTS = 'scripts/docs'
const GUARANTEE_TESTS = 'testnet/guarantees'
const INTEROP_TEST = 'testnet/examples/py-libp2p'
const REFUSAL_TEST = 'testnet/guarantees/refusals.system.test.ts'
const TRANSFER_TEST = 'testnet/guarantees/transfers.system.test.ts'
const OUTAGE_TEST = 'testnet/guarantees/outages.system.test.ts'
const UNRESPONSIVE_PEER_TEST = 'testnet/guarantees/silence.system.test.ts'
const RAY_TESTS = [
  ...local('job', 'ray-libraries', 'ray-on-demand', 'ray-versions', 'launchers', 'world'),
  'testnet/guarantees/runtime-env.system.test.ts'
]

/** Maps a directory or file to the tests (or test directories) that cover it, in addition to the tests inside it. */
export const COVERAGE: Readonly<Record<string, string[]>> = {
  Dockerfile: rootless('image'),
  charts: ['testnet/clusters/kubernetes'],
  'package-lock.json': [...NPM_PACKAGE_TESTS, ...RELEASE_TESTS],
  'package.json': NPM_PACKAGE_TESTS,
  proto: [...RELEASE_TESTS, INTEROP_TEST],
  protocol: [...local('job'), ...RELEASE_TESTS, 'testnet/virtual', 'testnet/sim'],
  'protocol/map': [...local('map'), differential('map')],
  'protocol/market': local('split-placement'),
  'protocol/network': [...local('closed-network'), ...cli('network/network', 'open-network', 'maintainer/maintainer')],
  'protocol/network/members': MANAGED_NETWORK_TESTS,
  'protocol/path': NAT_TESTS,
  'protocol/payment': local('payment'),
  'protocol/pool': ['testnet/clusters'],
  'protocol/provider': [...PROVIDER_LOSS_TESTS, ...local('users', 'hold'), GUARANTEE_TESTS],
  'protocol/requester': [...PROVIDER_LOSS_TESTS, ...local('users'), ...cli('strangers'), UNRESPONSIVE_PEER_TEST],
  'protocol/requester/payment': [...local('payment'), GUARANTEE_TESTS],

  'node/app/apply': [...cli('apply/in-place', 'job/apply'), 'testnet/guarantees/project.system.test.ts'],
  'node/app/backup': cli('backup/backup'),
  'node/app/browser': [
    ...local('dashboard', 'machines'),
    ...systemFiles('testnet/deputies', 'dashboard'),
    'node/app/client',
    'node/app/dashboard'
  ],
  'node/app/cli': [...local('job', 'users'), REFUSAL_TEST],
  'node/app/cli/attach': local('attach', 'ports'),
  'node/app/cli/debug': local('debug'),
  'node/app/cli/dev': local('dev'),
  'node/app/cli/dev-sync': local('dev'),
  'node/app/cli/finetune': [...local('finetune'), 'testnet/examples/large-model'],
  'node/app/cli/job': local('map'),
  'node/app/cli/login-relay': ['testnet/clusters/relay.system.test.ts'],
  'node/app/cli/map': [...local('map'), differential('map')],
  'node/app/cli/notebook': local('notebook', 'jupyterlab'),
  'node/app/cli/run': [...cli('run', 'strangers'), differential('run'), 'testnet/examples'],
  'node/app/cli/serve': ENGINE_TESTS,
  'node/app/cli/slurm': ['testnet/clusters/slurm', 'testnet/clusters/spanning.system.test.ts'],
  'node/app/cli/start': [...cli('node'), ...rootless('levels', 'tokens'), ...local('leaving')],
  'node/app/cli/volume': local('volumes'),
  'node/app/cli/wallet': local('payment'),
  'node/app/client': ['scripts/package.system.test.ts'],
  'node/app/command': cli('commands', 'usage', 'own-node/distrust'),
  'node/app/connection': [...cli('node', 'commands', 'run/on-host'), ...local('users'), ...rootless('tokens')],
  'node/app/daemon': ['node/app/cli/start', ...cli('node'), ...local('leaving')],
  'node/app/daemon/slurm': ['testnet/clusters/slurm'],
  'node/app/dashboard': local('dashboard'),
  'node/app/doctor': [...cli('own-node/doctor-report', 'macos'), ...rootless('levels', 'gpu-doctor')],
  'node/app/engines': ENGINE_TESTS,
  'node/app/engines/training': [...local('finetune'), 'testnet/examples/large-model', 'node/app/dashboard'],
  'node/app/format': [...cli('commands'), MANUAL_TESTS],
  'node/app/http': [...cli('commands'), 'node/app/mcp', 'node/app/client', ...local('job'), REFUSAL_TEST],
  'node/app/job-text': [...cli('run', 'commands'), MANUAL_TESTS],
  'node/app/mcp': [...cli('commands'), 'node/app/client'],
  'node/app/remote': cli('run/on-host'),
  'node/app/schema': [...cli('commands'), 'node/app/client', REFUSAL_TEST],
  'node/app/service': cli('own-node/start-to-removal'),
  'node/app/setup': [
    ...cli('own-node/start-to-removal', 'own-node/distrust'),
    ...rootless('userns'),
    'scripts/bootstrap.system.test.ts'
  ],
  'node/app/submit': [
    ...cli('run', 'run/mounts', 'strangers'),
    differential('run'),
    'testnet/examples',
    'node/app/client'
  ],
  'node/app/submit/shell': ['node/app/connection/shell', 'testnet/guarantees/consent.system.test.ts'],
  'node/app/terminal': cli('strangers', 'network/questions'),

  'node/core': [...cli('node', 'commands', 'macos'), 'node/jobs/power-cut.system.test.ts', 'testnet/soak'],
  'node/core/chain': local('payment'),
  'node/core/code': [...cli('update/update'), ...NPM_PACKAGE_TESTS, 'scripts/bundle-cli.system.test.ts'],
  'node/core/config': [REFUSAL_TEST],
  'node/core/disk': ['node/jobs/failing-disk.system.test.ts'],
  'node/core/networks': [...local('closed-network'), ...cli('network/network')],
  'node/core/offering': [...cli('provider/provider', 'provider/pause'), 'testnet/guarantees/waiting.system.test.ts'],

  'node/files/archive': [
    ...local('uploads'),
    differential('run'),
    'testnet/guarantees/repository.system.test.ts',
    TRANSFER_TEST
  ],
  'node/files/blob': local('data-files', 'uploads'),
  'node/files/buckets': cli('run/buckets', 'run/bucket-output'),
  'node/files/data': [...local('data-files', 'split-weights'), ...cli('run/buckets')],
  'node/files/debian': ['node/lease/image'],
  'node/files/images': [...local('images', 'confined'), 'node/lease/image'],
  'node/files/job-api': [...local('storage', 'map'), ...rootless('features')],
  'node/files/job-hub': ['testnet/examples/serve/hub-model.system.test.ts', ...rootless('features')],
  'node/files/models': ['testnet/examples/serve/hub-model.system.test.ts'],
  'node/files/project': [...local('project', 'world', 'ray-on-demand'), differential('local-environment')],
  'node/files/secrets': cli('secrets'),
  'node/files/storage': [...local('storage', 'elastic', 'leaving'), RESTART_TESTS],
  'node/files/archive/include': ['testnet/guarantees/include.system.test.ts'],
  'node/files/logs': ['testnet/guarantees/output.system.test.ts'],
  'node/files/transfer': [
    ...local('uploads', 'attach', 'ports'),
    'node/app/cli/job',
    differential('run'),
    TRANSFER_TEST
  ],
  'node/files/transfer/unshared': local('unshared'),
  'node/files/tree': [
    TRANSFER_TEST,
    'node/app/remote/power-cut.system.test.ts',
    'testnet/guarantees/project.system.test.ts'
  ],
  'node/files/web': [...local('images', 'proxy'), ...cli('run/buckets')],

  'node/jobs': [...local('job', 'users'), ...cli('run', 'receipts'), 'testnet/soak'],
  'node/jobs/audit': local('forget'),
  'node/jobs/costs': ['testnet/guarantees/costs.system.test.ts'],
  'node/jobs/prices': ['testnet/guarantees/prices.system.test.ts'],
  'node/jobs/machines': local('machines'),
  'node/jobs/measuring': cli('providers'),
  'node/jobs/members': MANAGED_NETWORK_TESTS,
  'node/jobs/people': cli('strangers'),
  'node/jobs/pool': ['testnet/clusters'],
  'node/jobs/projects': ['testnet/examples/ci'],
  'node/jobs/running': [...PROVIDER_LOSS_TESTS, ...local('forget'), ...RELEASE_TESTS, ...rootless('levels')],
  'node/jobs/secrets': cli('secrets'),
  'node/jobs/tokens': rootless('tokens', 'image'),
  'node/jobs/usage': ['node/app/dashboard/usage.system.test.ts'],
  'node/jobs/volumes': local('volumes'),
  'node/jobs/wallet': local('payment'),

  'node/lease': [...local('job'), ...rootless('features')],
  'node/lease/bandwidth': local('sync'),
  'node/lease/environment': [...PYTHON_PACKAGE_TESTS, ...local('setup'), 'testnet/guarantees/packages.system.test.ts'],
  'node/lease/gpus': [...local('gpu', 'gpu-together'), 'node/app/doctor'],
  'node/lease/image': local('images'),
  'node/lease/mpi': local('world', 'launchers'),
  'node/lease/runtime': [...RAY_TESTS, differential('run'), GUARANTEE_TESTS],
  'node/lease/sandbox': ['testnet/gpu/nccl'],
  'node/lease/scaling': local('autoscaling'),
  'node/lease/shared': [...local('shared', 'unshared'), ...rootless('shared-dirs')],
  'node/lease/volumes': local('volumes'),
  'node/lease/work': [
    ...local('shared', 'setup', 'conda', 'environment', 'images', 'storage', 'forget'),
    ...PROVIDER_LOSS_TESTS,
    GUARANTEE_TESTS
  ],

  'node/machine': [...local('shared'), 'node/app/doctor'],
  'node/machine/egress': rootless('features'),
  'node/machine/gpu': [...local('gpu'), ...cli('start/gpus'), 'node/app/doctor', 'node/lease/gpus'],
  'node/machine/privileged': [...local('job'), 'testnet/rootless', 'node/lease', GUARANTEE_TESTS],
  'node/machine/privileged/monitor': [...CONFINED_TESTS, 'scripts/docs/pages/providers.system.test.ts'],

  'node/network': [...NAT_TESTS, ...RELEASE_TESTS, UNRESPONSIVE_PEER_TEST, OUTAGE_TEST],
  'node/network/login-relay': ['testnet/clusters/relay.system.test.ts'],
  'node/network/maintainers': cli('maintainer/maintainer', 'open-network'),
  'node/network/members': MANAGED_NETWORK_TESTS,
  'node/network/p2p': [
    ...local('closed-network', 'mdns', 'proxy'),
    ...cli('network/network'),
    'testnet/virtual',
    INTEROP_TEST
  ],
  'node/network/streams': [
    ...local('streams'),
    ...rootless('shared-network', 'training'),
    'testnet/gpu/nccl',
    OUTAGE_TEST
  ],

  'node/python': [...local('job'), ...rootless('features')],
  'node/python/_swarm_attach': [...local('attach'), 'node/app/cli/job'],
  'node/python/_swarm_call': ['testnet/gpu/calls.system.test.ts'],
  'node/python/_swarm_conda': local('conda'),
  'node/python/_swarm_debug': local('debug'),
  'node/python/_swarm_dev': local('dev'),
  'node/python/_swarm_files': [differential('run'), TRANSFER_TEST, 'testnet/guarantees/outside.system.test.ts'],
  'node/python/_swarm_project.py': local('project', 'volumes'),
  'node/python/_swarm_ray': [...RAY_TESTS, ...rootless('demo')],
  'node/python/_swarm_lead': [differential('ray-files')],
  'node/python/_swarm_saving': [...local('storage', 'leaving', 'elastic'), RESTART_TESTS],
  'node/python/_swarm_scalars': ['testnet/scalars', 'testnet/gpu/programs.system.test.ts'],
  'node/python/_swarm_scaling': local('autoscaling'),
  'node/python/_swarm_setup': local('setup'),
  'node/python/_swarm_shared': [...local('shared'), ...rootless('shared-dirs'), differential('shared-training')],
  'node/python/_swarm_slurm': ['testnet/clusters/slurm'],
  'node/python/_swarm_sync': [...local('sync'), 'testnet/sync', 'testnet/gpu/sync.system.test.ts'],
  'node/python/_swarm_timing': ['testnet/sync/step-times.system.test.ts', 'testnet/gpu/step-meter.system.test.ts'],
  'node/python/_swarm_watchdog': local('spread-model-split'),
  'node/python/_swarm_weights': local('split-weights'),
  'node/python/swarm': [...local('map', 'storage'), 'testnet/examples', 'node/app/client'],

  'node/app/deputy': ['testnet/deputies'],
  'node/deputies': ['testnet/deputies'],
  'node/workloads': [...RELEASE_TESTS, GUARANTEE_TESTS],
  'node/workloads/fine-tuning': [...local('vllm', 'finetune'), 'testnet/tuning', 'testnet/gpu/programs.system.test.ts'],
  'node/workloads/maps': [...local('map'), differential('map')],
  'node/workloads/maps/inputs': CONFINED_TESTS,
  'node/workloads/serving': ENGINE_TESTS,
  'node/workloads/studies': cli('tune/tune'),

  'scripts/setup': [...NPM_PACKAGE_TESTS, 'scripts/bootstrap.system.test.ts'],
  'testnet/cli': [...rootless('demo'), ...local('down')],
  'testnet/clusters': [],
  'testnet/demo.ts': rootless('demo'),
  'testnet/examples': [],
  'testnet/guarantees': [],
  'testnet/deputies': [],
  'testnet/nemesis': [],
  'testnet/sim': ['testnet/experiment', 'testnet/cli', 'testnet/replay']
}

/**
 * The system tests among `files` that cover a changed path: by `COVERAGE`, by lying in its directory, by importing it,
 * or by naming it, as the tests of the manual name their pages.
 */
export function coveringTests(changed: string[], files: string[], sources: Sources = readSources()): string[] {
  const code = changed.filter((path) => !path.endsWith('.test.ts') && !path.endsWith('.md'))
  const testPaths = Object.entries(COVERAGE)
    .filter(([covered]) => code.some((path) => isWithin(path, covered)))
    .flatMap(([covered, tests]) => [covered, ...tests])
  const directories = new Set(code.map((path) => dirname(path)))
  const importers = withImporters(changed, sources)
  const covers = (file: string): boolean =>
    testPaths.some((path) => isWithin(file, path)) ||
    directories.has(dirname(file)) ||
    importers.has(file) ||
    changed.some((path) => path.endsWith('.md') && sources.get(file)?.includes(`'${path}'`))
  return files.filter((file) => suiteOf(file) === 'system' && covers(file))
}

/**
 * The paths, the tests that import them, and the tests that use a changed fixture through other fixtures. Imports of the
 * product are not followed further, since through them every test depends on everything.
 */
function withImporters(paths: string[], sources: Sources): Set<string> {
  const isFixture = (path: string): boolean => isTestFile(path) || /^(testnet|scripts)\//.test(path)
  const imports = [...sources]
    .filter(([file]) => isFixture(file))
    .flatMap(([file, text]) => importsOf(text).map((specifier) => ({ file, target: resolveImport(file, specifier) })))
  const byTarget = Map.groupBy(imports, ({ target }) => target)
  const found = new Set(paths)
  for (const path of found)
    for (const { file } of byTarget.get(path) ?? []) if (isFixture(path) || file.endsWith('.test.ts')) found.add(file)
  return found
}
