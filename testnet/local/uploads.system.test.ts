/** Incremental uploads between real nodes. The tests build on each other. */
import { execFileSync } from 'node:child_process'
import {
  appendFileSync,
  chmodSync,
  globSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync
} from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { projectFile, writeProject } from '../../node/files/transfer/upload/_projects.ts'
import { sentBytes } from './sent-bytes.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import type { NodePlan } from './plan.ts'

const PACKED_BYTES = 2_400_000
const DESCRIBE = `(find part* -printf '%p %y %m %l\\n'; find part* -type f -exec cksum {} +) | LC_ALL=C sort | sha256sum`
let stage: Stage
let dir: string
let own: NodePlan
let stranger: NodePlan

test.before(async () => {
  if (NEEDS.includes(':')) return
  stage = await Stage.up({ providers: 2, requesters: 1, seed: 170 })
  ;[own, stranger] = stage.providers as [NodePlan, NodePlan]
  dir = stage.folder('')
  writeProject(dir, 300)
  utimesSync(projectFile(dir, 1), 1e9, 1e9)
  await stage.swarm(stage.requester, 'own', 'add', stage.peerOf(own))
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

const cached = ({ dataDir }: NodePlan): string[] => globSync(join(dataDir, 'upload-cache', '*'))

const archivesAt = (node: NodePlan): string[] => cached(node).filter((path) => !path.includes('/tree-'))
const described = (): string => execFileSync('sh', ['-c', DESCRIBE], { cwd: dir, encoding: 'utf8' })
const edit = (): void => appendFileSync(projectFile(dir, 10), 'one more line\n')

async function runFrom(node: NodePlan, ...flags: string[]) {
  const small = ['-y', '--ray', 'none', '--cpus', '1', '--memory', '300MB', '-C', dir, '--output', stage.output()]
  const script = `${DESCRIBE}; echo spoiled >> part0/file5.txt; rm part0/file6.txt`
  return await stage.swarm(node, 'run', ...small, ...flags, '--', 'sh', '-c', script)
}

async function run(...flags: string[]) {
  return await runFrom(stage.requester, ...flags)
}

/** Checks that a job sees the local files. Returns the share of them that was sent. */
async function upload(t: ExecutionContext, to: NodePlan, ...flags: string[]): Promise<number> {
  const before = sentBytes(stage.requester)
  const { code, stdout, stderr } = await run('--only', stage.peerOf(to), ...flags)
  t.is(code, 0, stderr)
  t.true(stdout.includes(described()), stdout)
  const bytes = sentBytes(stage.requester) - before
  t.log(`${bytes} bytes`)
  return bytes / PACKED_BYTES
}

it(`${NEEDS} only changes go to an own machine, whatever the last job did to its copy`, async (t) => {
  t.true((await upload(t, own)) > 0.9)
  writeFileSync(projectFile(dir, 1), 'same size and mtime', { flag: 'r+' })
  utimesSync(projectFile(dir, 1), 1e9, 1e9)
  chmodSync(projectFile(dir, 2), 0o755)
  rmSync(projectFile(dir, 3))
  symlinkSync('file2.txt', projectFile(dir, 3))
  const inodes = (): number[] =>
    globSync(`${own.dataDir}/upload-cache/tree-*/files/part3/*`).map((file) => statSync(file).ino)
  const before = inodes()
  const archives = archivesAt(own)
  t.true((await upload(t, own)) < 0.1)
  t.is(before.length, 50)
  t.deepEqual(inodes(), before, 'unchanged files were not unpacked again')
  t.deepEqual(archivesAt(own), archives, 'the archive was not rebuilt')
})

it(`${NEEDS} a stranger keeps nothing, and the provider with the directory has the shorter transfer`, async (t) => {
  t.true((await upload(t, stranger)) > 0.9)
  t.deepEqual(cached(stranger), [])
  const { stdout } = await run('--dry-run', '--json')
  const { plan } = JSON.parse(stdout) as { plan: Array<{ peer: string; transferMs: number }> }
  const msOf = (node: NodePlan): number =>
    plan.find(({ peer }) => peer === stage.peerOf(node))?.transferMs ?? Number.NaN
  t.true(msOf(own) === 0 && msOf(stranger) > 0, stdout)
})

it(`${NEEDS} members of one job get a patch or the whole archive, and see the same files`, async (t) => {
  renameSync(projectFile(dir, 11), join(dir, 'part1', 'moved'))
  const archives = archivesAt(own)
  // Each member describes its own copy, and then changes it.
  const { code, stdout, stderr } = await run('--nodes', '2', '--per-node', '--shared', 'none')
  t.is(code, 0, stderr)
  t.is(stdout.split(described()).length - 1, 2, stdout)
  t.deepEqual(archivesAt(own), archives)
})

it(`${NEEDS} a node runs its own edits, with and without a cached tree`, async (t) => {
  for (const hasTree of [true, true, false]) {
    edit()
    if (!hasTree) for (const path of cached(stranger)) rmSync(path, { recursive: true })
    const { code, stdout, stderr } = await runFrom(stranger, '--only', stage.peerOf(stranger))
    t.true(code === 0 && stdout.includes(described()), stdout + stderr)
  }
})

it(`${NEEDS} a patch that waits for its provider outlasts later edits and a crash of both nodes`, async (t) => {
  await stage.testnet.kill(own)
  edit()
  const expected = described()
  const { stdout, stderr } = await run('--only', stage.peerOf(own), '--wait', '2m', '--detach')
  const job = /j-[0-9a-f]{16}/.exec(stdout + stderr)?.[0] ?? stderr
  edit()
  await stage.testnet.kill(stage.requester)
  for (const node of [own, stage.requester]) await stage.testnet.start(node)
  t.like(await stage.waitForEnd(stage.requester, job), { outcome: { cause: 'succeeded' } })
  t.true((await stage.swarm(stage.requester, 'job', 'logs', job)).stdout.includes(expected))
  t.deepEqual(globSync(join(stage.requester.dataDir, 'blobs', '.base-*')), [])
})

it(`${NEEDS} a damaged cache is repaired, and a deletion request empties it`, async (t) => {
  writeFileSync(archivesAt(own)[0] ?? '', Buffer.alloc(50_000), { flag: 'r+' })
  // The first file's old entry is read from the damaged part.
  chmodSync(projectFile(dir, 0), 0o755)
  const share = await upload(t, own)
  t.true(share > 0.1 && share < 0.9)
  t.true((await upload(t, own, '--forget')) > 0.9)
  t.deepEqual(cached(own), [])
})
