/**
 * Restores the backups of jobs that ran on nodes of releases 0.7.0 to 0.9.0. `one-provider` is the requester's copy, and
 * `two-providers` is the lead's store. These tests know the saver only as a node starts it, so they hold for any saver.
 */
import { spawn } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import {
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  symlinkSync,
  writeFileSync
} from 'node:fs'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { extract } from 'tar'
import { systemClock } from '../../core/clock.ts'
import { saverSpec } from '../../lease/runtime/attachment.ts'
import { SandboxPaths } from '../../lease/sandbox/spec.ts'
import { LeaseSaving, type LeaseSavingOptions } from '../../lease/work/parts/saving.ts'
import { scratch } from '../data/_sets.ts'
import { type GangMember, JOB, openGang } from './_gang.ts'
import { unpackBackup } from './backup-result.ts'
import { StoreRegistry } from './store-registry.ts'

const RELEASES = ['0.7.0', '0.8.0', '0.9.0']
const PYTHON_FOLDER = fileURLToPath(new URL('../../python', import.meta.url))
/** The program set the modification time of each checkpoint to this second, plus its step. */
const STEP_0_AT_S = 1_790_000_000

/** Large files are compared by their digest, which keeps a failure readable. */
const shortened = (text: string): string => (text.length > 100 ? hash('sha256', text) : text)
/** The regular files that the program of `one-provider` wrote in its working directory. */
const WRITTEN = {
  'config.txt': 'edited',
  'größe 1.txt': '',
  'out/checkpoint-10/model.bin': shortened('weights 10\n'.repeat(300_000)),
  'out/checkpoint-10/state.json': '{"step": 10}',
  'out/checkpoint-20/model.bin': shortened('weights 20\n'.repeat(300_000)),
  'out/checkpoint-20/state.json': '{"step": 20}',
  'resume.sh': 'exit 0'
}
const METRICS = '10,0.5\n20,0.25\n'
const TRIAL_RESULT = '{"loss": 0.25}'

/** A node's stores, with this backup as that of `JOB`. */
async function storesWith(t: ExecutionContext, release: string, backup: string): Promise<StoreRegistry> {
  const dir = await scratch(t)
  const file = fileURLToPath(new URL(`_golden/backups-${release}.tar.gz`, import.meta.url))
  await extract({ file, cwd: dir }, [backup])
  renameSync(join(dir, backup), join(dir, JOB))
  // The clock stands before the end of the backup's retention.
  return new StoreRegistry(dir, { ...systemClock, wallMs: () => Date.UTC(2027, 0, 5) })
}

function filesIn(dir: string): Record<string, string> {
  const entries = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
  const files = entries.map(({ parentPath, name }) => join(parentPath, name))
  return Object.fromEntries(files.map((file) => [relative(dir, file), shortened(readFileSync(file, 'utf8'))]))
}

/** Restores a member's files for the second attempt, and returns the root of its sandbox. The first member leads. */
async function restore(t: ExecutionContext, { peer, url }: GangMember, members: string[]): Promise<string> {
  const root = await scratch(t)
  const { work, sent, changes, output, swarm } = SandboxPaths
  for (const folder of [work, sent, changes, output]) mkdirSync(root + folder, { recursive: true })
  for (const folder of [work, sent]) writeFileSync(join(root, folder, 'config.txt'), 'uploaded')
  symlinkSync(PYTHON_FOLDER, root + swarm)
  const { argv, env } = saverSpec('python3', '', root)
  const saver = spawn(argv[0]!, ['-B', ...argv.slice(1)], {
    env: { ...env, PATH: process.env['PATH'], SWARM_STORAGE: url },
    stdio: ['pipe', 'pipe', 'inherit']
  })
  const exited = once(saver, 'close').then(([code]) => ({ code }))
  const problems: string[] = []
  const saving = new LeaseSaving({
    attempt: 2,
    self: peer,
    info: () => ({ isElastic: true, members, driver: members[0] }),
    signal: new AbortController().signal,
    ended: new AbortController().signal,
    ray: { startSaver: async () => Object.assign(saver, { exited }) },
    maxBytes: 1e8,
    resultFolders: () => undefined,
    emit: () => {},
    onPreparing: () => {},
    onRestored: (text: string) => t.regex(text, /resumes from its saved files/),
    onProblem: async (text: string) => void problems.push(text)
  } as unknown as LeaseSavingOptions)
  await saving.restore()
  await saving.end()
  await exited
  t.deepEqual(problems, [])
  return root
}

async function secondAttempt(t: ExecutionContext, release: string, backup: string, peers: string[]): Promise<string[]> {
  const disks = new Map([[peers[0]!, await storesWith(t, release, backup)]])
  const gang = await openGang(t, peers, { attempt: 2, maxBytes: 1e8, disks })
  return await Promise.all(gang.map(async (member) => await restore(t, member, peers)))
}

for (const release of RELEASES)
  test(`a backup of ${release} restores files, links, modes and times, $SWARM_OUTPUT and ~/ray_results`, async (t) => {
    const [root = ''] = await secondAttempt(t, release, 'one-provider', ['a'])
    const work = root + SandboxPaths.work
    t.deepEqual(filesIn(work), {
      ...WRITTEN,
      'out/last/model.bin': WRITTEN['out/checkpoint-20/model.bin'],
      'out/last/state.json': WRITTEN['out/checkpoint-20/state.json']
    })
    t.is(readlinkSync(join(work, 'out/last')), 'checkpoint-20')
    t.is(lstatSync(join(work, 'resume.sh')).mode & 0o777, 0o755)
    for (const step of [10, 20])
      t.is(lstatSync(join(work, `out/checkpoint-${step}/model.bin`)).mtimeMs, (STEP_0_AT_S + step) * 1000)
    t.deepEqual(filesIn(root + SandboxPaths.output), { 'metrics.csv': METRICS })
    t.deepEqual(filesIn(join(root, SandboxPaths.ray, 'ray_results')), { 'run/trial/result.json': TRIAL_RESULT })
  })

for (const peers of [['a'], ['a', 'b']])
  test(`a backup of two providers of 0.7.0 restores the last whole checkpoint on ${peers.length} of them`, async (t) => {
    // Only rank 0 had written its shard of checkpoint 30.
    for (const root of await secondAttempt(t, '0.7.0', 'two-providers', peers))
      t.deepEqual(filesIn(root + SandboxPaths.work), {
        'config.txt': 'uploaded',
        'out/checkpoint-20/shard-0.bin': 'shard 0 of step 20',
        'out/checkpoint-20/shard-1.bin': 'shard 1 of step 20'
      })
  })

for (const release of RELEASES)
  test(`a backup of ${release} becomes the result of a job that cannot restart`, async (t) => {
    const stores = await storesWith(t, release, 'one-provider')
    const parent = await scratch(t)
    const result = await stores.withStore(
      JOB,
      async (store) => await unpackBackup(store, { peer: 'p', name: 'olga' }, parent, 1e8)
    )
    t.like(result, { missing: false })
    t.deepEqual(filesIn(join(parent, 'olga')), {
      ...WRITTEN,
      'out/last/model.bin': WRITTEN['out/checkpoint-20/model.bin'],
      'out/last/state.json': WRITTEN['out/checkpoint-20/state.json'],
      'metrics.csv': METRICS,
      'swarm-output.txt': 'metrics.csv\n',
      'ray_results/run/trial/result.json': TRIAL_RESULT
    })
  })
