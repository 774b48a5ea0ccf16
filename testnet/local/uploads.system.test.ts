/** Incremental uploads between real nodes. The tests build on each other. */
import { execFileSync } from 'node:child_process'
import { chmodSync, globSync, rmSync, statSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { projectFile, writeProject } from '../../node/files/transfer/upload/_projects.ts'
import { sentBytes } from './_sent-bytes.ts'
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

async function run(...flags: string[]) {
  const small = ['-y', '--ray', 'none', '--cpus', '1', '--memory', '300MB', '-C', dir, '--output', stage.output()]
  const script = `${DESCRIBE}; echo spoiled >> part0/file5.txt; rm part0/file6.txt`
  return await stage.swarm(stage.requester, 'run', ...small, ...flags, '--', 'sh', '-c', script)
}

/** Checks that a job sees the local files. Returns the share of them that was sent. */
async function upload(t: ExecutionContext, to: NodePlan, ...flags: string[]): Promise<number> {
  const before = sentBytes(stage.requester)
  const { code, stdout, stderr } = await run('--only', stage.peerOf(to), ...flags)
  t.is(code, 0, stderr)
  t.true(stdout.includes(execFileSync('sh', ['-c', DESCRIBE], { cwd: dir, encoding: 'utf8' })), stdout)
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
  t.true((await upload(t, own)) < 0.1)
  t.is(before.length, 50)
  t.deepEqual(inodes(), before, 'unchanged files were not unpacked again')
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

it(`${NEEDS} a damaged cache is repaired, and a deletion request empties it`, async (t) => {
  writeFileSync(cached(own).find((path) => !path.includes('/tree-')) ?? '', Buffer.alloc(50_000), { flag: 'r+' })
  const share = await upload(t, own)
  t.true(share > 0.1 && share < 0.9)
  t.true((await upload(t, own, '--forget')) > 0.9)
  t.deepEqual(cached(own), [])
})
