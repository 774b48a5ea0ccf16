/** Selects the system and network tests to run after a change, before the whole first tier. */
import { basename, dirname } from 'node:path'
import { isWithin } from '../../node/machine/privileged/host/within.ts'
import { importsOf, isTestFile, readSources, resolveImport, type Sources } from '../imports.ts'
import { tierOf } from './parts.ts'
import { local, pages, suiteOf, systemFiles } from './suite.ts'

/** Tests of the second tier, with the directories and pins whose change selects them. */
interface Subject {
  code: string[]
  tests: string[]
}

const differential = (...names: string[]): string[] => systemFiles('testnet/differential', ...names)
const python = (...names: string[]): string[] => names.map((name) => `node/python/_swarm_${name}`)

export const SUBJECTS: Readonly<Record<string, Subject>> = {
  Slurm: {
    code: ['protocol/pool', 'node/jobs/pool', 'node/app/cli/slurm', 'node/app/daemon/slurm', ...python('slurm')],
    tests: ['testnet/clusters/slurm', ...systemFiles('testnet/clusters', 'spanning'), ...pages('clusters')]
  },
  'login relays': {
    code: ['node/app/cli/login-relay', 'node/network/login-relay'],
    tests: systemFiles('testnet/clusters', 'relay')
  },
  Kubernetes: { code: ['charts', 'protocol/pool', 'node/jobs/pool'], tests: ['testnet/clusters/kubernetes'] },
  'the container image': { code: ['Dockerfile'], tests: systemFiles('testnet/rootless', 'image') },
  installations: {
    code: ['package.json', 'package-lock.json', 'scripts/setup', 'node/app/setup', 'node/core/code'],
    tests: [
      ...systemFiles('scripts', 'bootstrap', 'bundle', 'bundle-cli', 'package', 'setup/sudo'),
      ...systemFiles('testnet/rootless', 'demo')
    ]
  },
  'the last release': { code: ['proto', 'node/jobs/migrations', 'node/app/cli/update'], tests: local('released') },
  'inference engines': {
    code: ['node/app/cli/serve/engine', 'node/app/engines', ...python('watchdog', 'weights')],
    tests: [
      'node/app/engines',
      'testnet/examples/serve',
      ...systemFiles('testnet/gpu', 'acceptance/engines', 'image-server'),
      ...pages('serving'),
      ...local('model-kinds', 'split-placement', 'split-weights', 'spread-model', 'spread-model-split'),
      ...local('vllm', 'vllm-driver')
    ]
  },
  'fine-tuning': {
    code: ['node/workloads/fine-tuning', 'node/app/cli/finetune', 'node/app/engines/training'],
    tests: ['testnet/tuning', 'testnet/examples/large-model', ...pages('fine-tune'), ...local('finetune')]
  },
  'training with torch': {
    code: [...python('sync', 'timing', 'scalars', 'hooks'), 'node/lease/bandwidth', 'node/network/streams'],
    tests: [
      'testnet/scalars',
      'testnet/sync',
      'testnet/examples/trl',
      ...systemFiles('testnet/gpu', 'acceptance/torch', 'calls', 'cuda/mock', 'jobs', 'nccl/nccl', 'programs'),
      ...systemFiles('testnet/gpu', 'step-meter', 'sync', 'unequal'),
      ...systemFiles('testnet/rootless', 'training'),
      ...pages('training'),
      ...local('sync')
    ]
  },
  "libraries' files on several providers": {
    code: ['node/lease/shared', ...python('lead', 'saving', 'shared')],
    tests: [...differential('ray-files', 'shared-training'), ...systemFiles('testnet/nemesis', 'heavy')]
  },
  'Ray and MPI': {
    code: [
      'node/lease/environment/python-lock.txt',
      'node/lease/mpi',
      'node/lease/scaling',
      ...python('ray', 'scaling')
    ],
    tests: local('autoscaling', 'launchers', 'ray-libraries', 'ray-on-demand', 'ray-versions', 'world')
  },
  installers: {
    code: ['node/lease/environment', 'node/files/project', ...python('conda', 'setup')],
    tests: [
      ...differential('added', 'installers', 'local-environment', 'packages', 'setup-script', 'torch-build'),
      ...pages('dependencies'),
      ...local('conda', 'environment', 'packages', 'project', 'python', 'setup', 'source-builds')
    ]
  },
  'the examples': {
    code: ['node/python/swarm', ...python('call')],
    tests: [...systemFiles('testnet/examples', 'examples', 'ci/ci'), ...differential('call-pythons'), ...pages('embed')]
  },
  'py-libp2p': { code: ['proto', 'node/network/p2p'], tests: ['testnet/examples/py-libp2p'] },
  JupyterLab: { code: ['node/app/cli/notebook'], tests: local('jupyterlab') },
  Optuna: { code: ['node/workloads/studies'], tests: ['node/workloads/studies'] },
  S3: {
    code: ['node/files/buckets'],
    tests: ['node/files/buckets', ...systemFiles('node/app/cli/run', 'bucket-output', 'buckets')]
  }
}

/**
 * The system and network tests among `files` that lie beside a changed path, import it, or name it, as the tests of the manual name
 * their pages. Most tests run Swarm as a subprocess, so their imports show little. A test of the first tier is therefore
 * also selected by its name: `volumes.system.test.ts` by a change in any directory `volumes`. One of the second tier is
 * selected by its subject.
 */
export function coveringTests(changed: string[], files: string[], sources: Sources = readSources()): string[] {
  const code = changed.filter((path) => !path.endsWith('.test.ts') && !path.endsWith('.md'))
  const directories = new Set(code.map((path) => dirname(path)))
  const directoryNames = new Set([...directories].flatMap((directory) => directory.split('/').slice(1)))
  const subjectTests = Object.values(SUBJECTS)
    .filter((subject) => subject.code.some((directory) => code.some((path) => isWithin(path, directory))))
    .flatMap(({ tests }) => tests)
  const importers = withImporters(changed, sources)
  const covers = (file: string): boolean =>
    directories.has(dirname(file)) ||
    importers.has(file) ||
    changed.some((path) => path.endsWith('.md') && sources.get(file)?.includes(`'${path}'`)) ||
    (tierOf(file) === 1
      ? directoryNames.has(basename(file, `.${suiteOf(file)}.test.ts`))
      : subjectTests.some((path) => isWithin(file, path)))
  return files.filter((file) => ['system', 'network'].includes(suiteOf(file)) && covers(file))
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
