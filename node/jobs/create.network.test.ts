import { existsSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import ava from 'ava'
import type { ReceiptView } from './job.ts'
import type { SwarmNode } from './node.ts'
import { until } from '../network/p2p/_net.ts'
import { needs, TestNetwork } from './running/_network.ts'
import type { Stage } from './running/_network.ts'

/** One test after the other: nodes that all start at the same time find each other late on a busy machine. */
const test = ava.serial

/** A program that prints a line and runs until the test calls `finish`. */
function heldProgram() {
  const started = Promise.withResolvers<void>()
  const finish = Promise.withResolvers<number>()
  const count = { runs: 0 }
  const stage: Stage = {
    program: async (print, env) => {
      count.runs += 1
      await print(`secret has ${env.SECRET?.length} characters`)
      started.resolve()
      const code = await finish.promise
      await print('done')
      return code
    }
  }
  return { stage, started: started.promise, finish: (code: number) => finish.resolve(code), count }
}

/** Waits until both sides have signed `count` receipts, because a lease may end after its job. */
async function receiptsOf(node: SwarmNode, job: string, count: number): Promise<ReceiptView[]> {
  const signal = AbortSignal.timeout(40_000)
  const signed = async (): Promise<ReceiptView[]> =>
    (await Array.fromAsync(node.receipts({ job }))).filter((receipt) => receipt.signed === 'both')
  for await (const { event } of node.events({ job, sinceAt: 0, signal })) {
    if (event.startsWith('receipt:') && (await signed()).length >= count) break
  }
  return await signed()
}

async function filesWith(folder: string, text: string): Promise<string[]> {
  const found: string[] = []
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    const file = join(entry.parentPath, entry.name)
    if (entry.isFile() && (await readFile(file)).includes(text)) found.push(file)
  }
  return found
}

test('a job of two providers from submission to receipts, over real libp2p and level', async (t) => {
  const { stage, started, finish, count } = heldProgram()
  const network = await TestNetwork.create(t, stage)
  await network.start('one', 'provider')
  await network.start('two', 'provider')
  const requester = await network.start('asker', 'requester')
  const { job, archive } = await requester.submit(await network.submission())
  t.is(archive.files, 1)
  const lines: string[] = []
  const logs = (async () => {
    for await (const { bytes } of requester.logs(job, { follow: true })) lines.push(Buffer.from(bytes).toString())
  })()
  await started
  t.is((await requester.wait(job, { until: 'running' })).phase, 'running')
  const leasesOf = (name: string) => network.nodes.get(name)!.provider.view().leases
  // The lead tells the requester and the other member at the same time.
  await until(() => ['one', 'two'].every((name) => leasesOf(name)[0]?.phase === 'started'), 'both have started')
  for (const name of ['one', 'two']) t.like(leasesOf(name), [{ job, phase: 'started' }])
  finish(0)
  t.like(await requester.wait(job), { phase: 'ended', outcome: { cause: 'succeeded', exitCode: 0 } })
  await logs
  t.is(lines.join(''), 'secret has 11 characters\ndone\n')
  t.is(count.runs, 1)
  t.deepEqual((await readdir(join(network.dir, 'results'))).sort(), ['log.txt', 'one', 'two'])
  t.is(await readFile(join(network.dir, 'results', 'one', 'made-by.txt'), 'utf8'), 'one')
  t.true((await requester.result(job)).providers.every(({ missing }) => !missing))
  const receipts = await receiptsOf(requester, job, 2)
  t.is(receipts.length, 2)
  for (const receipt of receipts) {
    t.is(receipt.signed, 'both')
    t.true(requester.verifyReceipt(receipt.bytes).valid)
    const forged = Uint8Array.from(receipt.bytes)
    forged[forged.length - 10]! ^= 1
    t.false(requester.verifyReceipt(forged).valid)
  }
  const { spans, events } = await requester.story(job)
  t.true(
    spans.some(({ node }) => node === 'one' || node === 'two'),
    'the steps of members are included'
  )
  t.is(new Set(events.flatMap(({ trace }) => trace ?? [])).size, 1, 'one trace id')
  await until(() => !existsSync(join(network.dir, 'asker', 'jobs', job, 'env.json')), 'the variables are gone')
  // Running nodes delete files, also while these are read.
  await Promise.all([...network.nodes.values()].map(async (node) => await node.close()))
  t.deepEqual(await filesWith(network.dir, 'canary-7f3a'), [], 'and were written nowhere else')
})

test('a requester that crashes mid-run finds its job done: log, result and receipts are fetched after its restart', async (t) => {
  const { stage, started, finish, count } = heldProgram()
  const network = await TestNetwork.create(t, stage)
  await network.start('one', 'provider')
  await network.start('two', 'provider')
  const before = await network.start('asker', 'requester')
  const { job } = await before.submit(await network.submission())
  await started
  const { attempt } = await before.wait(job, { until: 'running' })
  await network.crash('asker')
  finish(5)
  const requester = await network.start('asker', 'requester')
  t.like(await requester.wait(job), { attempt, outcome: { cause: 'failed', exitCode: 5 } })
  t.is(await readFile(join(network.dir, 'results', 'log.txt'), 'utf8'), 'secret has 11 characters\ndone\n')
  t.is((await receiptsOf(requester, job, 2)).length, 2)
  t.is(count.runs, 1)
})

test('a provider that crashes mid-run and restarts ends the job as lost, and the output of the other one comes back', async (t) => {
  const { stage, started, finish } = heldProgram()
  const network = await TestNetwork.create(t, stage)
  await network.start('one', 'provider')
  await network.start('two', 'provider')
  const requester = await network.start('asker', 'requester')
  const { job } = await requester.submit(await network.submission())
  await started
  const { members } = await requester.wait(job, { until: 'running' })
  const worker = members.find(({ roles }) => !roles.includes('driver'))!.name
  await network.crash(worker)
  await network.start(worker, 'provider')
  const view = await requester.wait(job)
  finish(0)
  t.is(view.outcome?.cause, 'provider-lost')
  t.is(view.outcome?.peer, members.find(({ name }) => name === worker)!.peer)
  t.deepEqual(
    (await readdir(join(network.dir, 'results'))).sort(),
    ['log.txt', members.find(({ name }) => name !== worker)!.name].sort()
  )
  await until(() => network.nodes.get(worker)!.provider.view().leases.length === 0, 'its lease has ended too')
})

test("if the driver's provider crashes mid-run, the job ends with that cause, and a restarted requester asks it last", async (t) => {
  const { stage, started, finish } = heldProgram()
  const network = await TestNetwork.create(t, stage)
  await network.start('one', 'provider')
  await network.start('two', 'provider')
  const requester = await network.start('asker', 'requester')
  const { job } = await requester.submit(await network.submission())
  await started
  const { members } = await requester.wait(job, { until: 'running' })
  const driver = members.find(({ roles }) => roles.includes('driver'))!.name
  await network.crash(driver)
  await network.start(driver, 'provider')
  const view = await requester.wait(job)
  finish(0)
  t.is(view.outcome?.cause, 'driver-lost')
  // If its Release is lost in the crash, the other member stays busy for longer than the next job waits.
  const areFree = () => ['one', 'two'].every((name) => network.nodes.get(name)!.provider.view().leases.length === 0)
  await until(areFree, 'both providers are free')
  await network.crash('asker')
  const restarted = await network.start('asker', 'requester')
  const next = await restarted.submit(await network.submission(undefined, { dryRun: true }))
  const { outcome } = await restarted.wait(next.job)
  t.is(outcome?.cause, 'succeeded', outcome?.detail)
  const planned = (await restarted.story(next.job)).events.find(({ event }) => event === 'job:planned')
  const plan = planned?.plan as Array<{ peer: string; failedAgoMs?: number }>
  t.deepEqual(
    plan.filter(({ failedAgoMs }) => failedAgoMs !== undefined).map(({ peer }) => peer),
    [view.outcome?.peer]
  )
})

test('a dry run, a plan that waits for its confirmation, a stop, and a job that no provider can run', async (t) => {
  const { stage, started, finish } = heldProgram()
  const network = await TestNetwork.create(t, stage)
  await network.start('one', 'provider')
  const requester = await network.start('asker', 'requester')
  const one = { ...needs, nodes: 1 }
  const dry = await requester.submit(await network.submission(undefined, { needs: one, dryRun: true }))
  const planned = await requester.wait(dry.job)
  t.like(planned, { phase: 'ended', outcome: { cause: 'succeeded' } })
  t.is(planned.members[0]?.name, 'one')
  const next = await network.submission(undefined, { needs: one, after: [planned.name] })
  await t.throwsAsync(requester.submit(next), { message: /has no job/ }, 'a dry run satisfies no --after')
  const asked = await requester.submit(await network.submission(undefined, { needs: one, confirm: true }))
  t.is((await requester.wait(asked.job, { until: 'planned' })).phase, 'planned')
  await requester.confirm(asked.job, true)
  await started
  await requester.wait(asked.job, { until: 'running' })
  await requester.stop(asked.job)
  finish(0)
  t.is((await requester.wait(asked.job)).outcome?.cause, 'stopped')
  t.deepEqual(
    (await readdir(join(network.dir, 'results'))).sort(),
    ['log.txt', 'one'],
    'files written before a stop come back too'
  )
  const huge = await requester.submit(
    await network.submission(undefined, { needs: { ...one, cpus: 64 }, waitMs: 0, times: {} })
  )
  const failed = await requester.wait(huge.job)
  t.is(failed.outcome?.cause, 'no-provider')
  t.true(
    failed.funnel.refusals.some(({ code }) => code === 'cpus') || failed.funnel.matched === 0,
    JSON.stringify(failed.funnel)
  )
  await t.throwsAsync(requester.stop(huge.job), { code: 'ERR_JOB_NOT_RUNNING' })
  t.throws(() => requester.job('j-0000000000000000'), { code: 'ERR_JOB_UNKNOWN' })
})

test('a bad submission names what is wrong with it and leaves nothing behind', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const requester = await network.start('asker', 'requester')
  await t.throwsAsync(
    requester.submit(await network.submission(undefined, { source: { dir: join(network.dir, 'nowhere') } })),
    { code: 'ERR_SOURCE_MISSING', message: /nowhere does not exist.*--working-dir/ }
  )
  await t.throwsAsync(requester.submit(await network.submission(undefined, { output: '/dev/null/x' })), {
    code: 'ERR_OUTPUT_BLOCKED',
    message: /--output/
  })
  t.deepEqual(requester.jobs(), [])
  t.deepEqual(await readdir(join(network.dir, 'asker', 'blobs')), [])
})
