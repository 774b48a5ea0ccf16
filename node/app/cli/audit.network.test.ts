import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { swarmVersion } from '../../core/installation.ts'
import { verifyDeletion } from '../../files/transfer/deletion.ts'
import type { DeletionState } from '../../jobs/audit/holder.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { needs, TestNetwork } from '../../jobs/running/_network.ts'
import { partsOf } from '../../jobs/running/deletion/_markers.ts'
import { serveApi } from '../http/server.ts'
import { socketPath } from '../http/socket.ts'
import { type Ended, makePlace, start } from './_harness.ts'
import type { DatasetTrailJson } from '../../jobs/audit/schema.ts'

async function cliOf(
  t: ExecutionContext,
  node: SwarmNode
): Promise<(line: string, files?: Record<string, string>) => Promise<Ended>> {
  const { dataDir, workDir, env } = makePlace(t)
  const options = { version: swarmVersion(), explain: async () => [], shutdown: async () => {}, onFault: t.log }
  t.teardown((await serveApi(node, { ...options, socket: socketPath(dataDir) })).close)
  return async (line, files = {}) => {
    for (const [name, text] of Object.entries(files)) await writeFile(join(workDir, name), text)
    const ended = await start(line.split(' '), { cwd: workDir, env }).ended
    if (ended.code !== 0) t.log(line, ended.stderr)
    return ended
  }
}

async function untilAll(node: SwarmNode, job: string, state: DeletionState): Promise<void> {
  for (let tries = 0; tries < 300; tries++) {
    const holders = await node.audit.ofJob(job)
    if (holders.length > 0 && holders.every(({ deletion }) => deletion === state)) return
    await sleep(100)
  }
  throw new Error(`not ${state}: ${JSON.stringify(await node.audit.ofJob(job))}`)
}

test('the trail and a request to an absent provider survive a crash and the removal of the name', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  let node = await network.start('rita', 'requester')
  await network.start('anna', 'provider', {}, { region: 'eu' })
  const path = join(network.dir, 'patients.csv')
  await writeFile(path, 'a,b')
  await node.data.add('patients', path)
  const { job } = await node.submit(
    await network.submission(undefined, { needs: { ...needs, nodes: 1 }, data: [{ name: 'patients' }] })
  )
  await node.wait(job)
  await untilAll(node, job, 'not-requested')
  await network.crash('anna')
  await node.data.remove('patients')
  await node.audit.forget('patients')
  await network.crash('rita')
  node = await network.start('rita', 'requester')
  await untilAll(node, job, 'open')
  const anna = await network.start('anna', 'provider')
  await untilAll(node, job, 'confirmed')

  const swarm = await cliOf(t, node)
  const [holder] = (JSON.parse((await swarm('data where patients --json')).stdout) as DatasetTrailJson).holders
  t.like(holder, { job, region: 'eu', role: 'member', isFromHistory: false, receipts: [{ provider: anna.peer }] })
  t.like(verifyDeletion(holder!.statement!), { provider: anna.peer, job, digests: [holder?.digest] })
  t.regex((await swarm('data where patients --csv')).stdout, /\npatients,\w{64},anna,\w+,stranger,eu,.*,confirmed,/)
  const forgot = await swarm('data forget patients')
  t.is(forgot.code, 0)
  t.regex(forgot.stdout + forgot.stderr, /says it deleted.*not proof/s)
  const unknown = await swarm('data where patient')
  t.not(unknown.code, 0)
  t.regex(unknown.stderr, /no dataset is named patient/)
})

test('--forget waits until a stored result is downloaded, or read by its steps', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0, outputBytes: 100 })
  const node = await network.start('rita', 'requester')
  await network.start('anna', 'provider')
  const swarm = await cliOf(t, node)
  const { job } = await node.submit(
    await network.submission(undefined, { needs: { ...needs, nodes: 1, forget: true }, result: 'provider' })
  )
  t.regex((await swarm(`job wait ${job}`)).stderr, /0 of 1 providers say they deleted.*only copy/s)

  const step = 'command: [echo], forget: true, cpus: 1, memory: 256MB'
  const file = `steps:\n  one: {${step}}\n  two: {${step}, data: {one: 'job:one'}}\n`
  t.is((await swarm('run steps.yaml', { 'steps.yaml': file })).code, 0)
  t.is(node.jobs().length, 3)
  await untilAll(node, job, 'deferred')

  const { providers } = await node.result(job, { output: join(network.dir, 'later') })
  t.is(await readFile(join(providers[0]!.folder, 'made-by.txt'), 'utf8'), 'anna')
  // The results have a file in common, so the provider confirms the steps only now.
  for (const each of node.jobs()) await untilAll(node, each.job, 'confirmed')
  t.regex((await swarm(`job show ${job}`)).stdout, /deletion +anna +says it deleted/)
  t.regex((await swarm(`job result ${job}`)).stdout, /no longer stored on anna .* downloaded to \S+later\/anna/)
  const again = await swarm(`job result ${job} --output again`)
  t.not(again.code, 0)
  t.regex(again.stderr, /deleted at your request; use your earlier download in \S+later\/anna/)
})

test('a lost result no longer defers its deletion, but one that is only unreadable does', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const node = await network.start('rita', 'requester')
  const { cache } = partsOf(await network.start('anna', 'provider')).bulk
  const { job } = await node.submit(
    await network.submission(undefined, { needs: { ...needs, nodes: 1, forget: true }, result: 'provider' })
  )
  await node.wait(job)
  const download = async (): Promise<string> =>
    (await node.result(job, { output: join(network.dir, 'later') })).providers[0]!.reason
  const { findKept } = cache
  cache.findKept = async () => undefined
  t.regex(await download(), /cannot be read/)
  t.like(await node.audit.ofJob(job), [{ deletion: 'deferred' }])
  cache.findKept = findKept
  t.true(await cache.remove(partsOf(node).files.get(job)!.unpacked[0]!.kept!.manifest.sha256))
  t.regex(await download(), /^the provider no longer has the stored result; .*swarm job again/)
  await untilAll(node, job, 'confirmed')
  t.regex(await download(), /^the provider no longer has/)
})

test('a download does not release a result that a later step has yet to read', async (t) => {
  const started = Promise.withResolvers<void>()
  const ended = Promise.withResolvers<number>()
  const network = await TestNetwork.create(t, {
    program: async (_, env) => {
      if (!('STAY' in env)) return 0
      started.resolve()
      return await ended.promise
    }
  })
  const node = await network.start('rita', 'requester')
  await network.start('anna', 'provider')
  const swarm = await cliOf(t, node)
  const step = 'command: [echo], forget: true, cpus: 1, memory: 256MB'
  const file = `steps:
  one: {${step}, result: provider}
  two: {${step}, after: [one], env: {STAY: '1'}}
  three: {${step}, after: [two], data: {one: 'job:one'}}`
  const run = swarm('run steps.yaml', { 'steps.yaml': file })
  await Promise.race([started.promise, run])
  const job = (await node.findNamed('one'))!
  t.is((await swarm(`job result ${job} --output early`)).code, 0)
  t.regex((await node.audit.ofJob(job))[0]!.reason, /a pipeline step needs the result/)
  ended.resolve(0)
  t.is((await run).code, 0)
  t.is(node.jobs().length, 3)
  t.is((await swarm(`job result ${job} --output late`)).code, 0)
  await untilAll(node, job, 'confirmed')
})

test('a copy into a job that has ended leaves no audit row and no rule', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const node = await network.start('rita', 'requester')
  node.people.setOwn((await network.start('anna', 'provider')).peer, true)
  const swarm = await cliOf(t, node)
  const path = join(network.dir, 'patients.csv')
  await writeFile(path, 'a,b')
  await node.data.add('patients', path, 'mine')
  const { job } = await node.submit(
    await network.submission(undefined, { needs: { ...needs, nodes: 1 }, only: 'mine' })
  )
  await node.wait(job)
  const copy = await swarm(`job copy ${path} ${job}:/work/`)
  t.not(copy.code, 0)
  t.regex(copy.stderr, /is not running/)
  t.deepEqual((await node.audit.where('patients')).holders, [])
  t.deepEqual((await node.datasetRules.check({ origin: { jobs: [job] } })).restrictedBy, [])
})
