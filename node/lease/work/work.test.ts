import { mkdtemp, readdir, rm, stat, truncate } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { systemClock } from '../../core/clock.ts'
import { RayError, RayErrorCode } from '../runtime/errors.ts'
import { epoch, JOB, lease, testWork } from './_fakes.ts'
import { LeaseFiles } from './parts/files.ts'
import { jobName, memberAddresses, overlayPrefix } from './names.ts'

const gate = () => Promise.withResolvers<void>()

async function runProgram(world: Awaited<ReturnType<typeof testWork>>) {
  world.prepare()
  world.join()
  world.start()
  await world.reported('workReady')
  world.work.handle({ type: 'startProgram', lease, epoch, command: ['python', 'main.py'], requester: 'asker' })
  while (!world.events.some(({ event }) => event === 'program:running'))
    await new Promise((resolve) => setImmediate(resolve))
}

/** Runs a lease from the hold until its program has succeeded. */
async function runToEnd(world: Awaited<ReturnType<typeof testWork>>): Promise<void> {
  const { work, exit, reported, prepare, join: joinMesh, start } = world
  prepare()
  joinMesh()
  start()
  await reported('workReady')
  work.handle({ type: 'startProgram', lease, epoch, command: ['python', 'main.py'], requester: 'asker' })
  exit({ code: 0, signal: null, oomKilled: false, lastLines: [], summary: 'exit code 0' })
  await reported('programExited')
}

test('a lease counts from its preparation until it is cleaned up', async (t) => {
  const counts: number[] = []
  const released = gate()
  const onLeaseCount = (count: number): void => {
    counts.push(count)
    if (count === 0) released.resolve()
  }
  const world = await testWork(t, { onLeaseCount })
  await runToEnd(world)
  t.deepEqual(counts, [1])
  world.stop(true)
  await released.promise
  t.deepEqual(counts, [1, 0])
  t.true(world.done.includes('destroy'))
})

test('the steps of a lease come in order, its output and log are kept, and no files are left', async (t) => {
  const { work, dir, done, kept, exit, reported, prepare, join: joinMesh, start, stop } = await testWork(t)
  prepare()
  const prepared = await reported('prepared')
  t.is(prepared.publicKey.length, 32)
  t.is(prepared.endpoints[0]?.address, '127.0.0.1')
  joinMesh()
  start()
  await reported('workReady')
  work.handle({ type: 'startProgram', lease, epoch, command: ['python', 'main.py'], requester: 'asker' })
  exit({ code: 3, signal: null, oomKilled: false, lastLines: ['last'], summary: 'exit code 3' })
  const { outcome } = await reported('programExited')
  t.like(outcome, { cause: 'failed', exitCode: 3, detail: 'exit code 3', lastLines: ['last'], peer: 'me' })
  stop(true)
  t.like(await reported('stopped'), { lease, epoch, output: { sizeBytes: 6 }, log: { sizeBytes: 6 } })
  t.deepEqual(kept, ['output', 'hello\n'])
  t.deepEqual(
    done
      .filter((step) => step !== 'ray stop')
      .map((step) => step.replace(/^(driver python main.py).*SECRET.*/, '$1 with its secret')),
    [
      'network',
      'addresses 100.64.0.1/16',
      'sandbox',
      'head',
      'before Ray',
      'driver python main.py with its secret',
      'driver stop',
      'pack',
      'destroy'
    ]
  )
  // The trash is emptied in the background.
  for (let tries = 0; tries < 400 && (await readdir(join(dir, 'work'))).includes('removed'); tries++)
    await new Promise((resolve) => setTimeout(resolve, 50))
  t.deepEqual(await readdir(join(dir, 'work')), [])
})

test('a program on one member starts while Ray still does, and fails with it', async (t) => {
  const ray = gate()
  const world = await testWork(t, { start: ray.promise, command: ['bash', 'run.sh'] })
  const { work, done, onRay, reported } = world
  world.prepare()
  world.join()
  world.start()
  while (!done.includes('head')) await new Promise((resolve) => setImmediate(resolve))
  onRay({ type: 'open' })
  await reported('workReady')
  work.handle({ type: 'startProgram', lease, epoch, command: ['bash', 'run.sh'], requester: 'asker' })
  while (!done.includes('before Ray')) await new Promise((resolve) => setImmediate(resolve))
  ray.reject(new RayError(RayErrorCode.died, 'the Ray node exited: raylet ended'))
  t.like(await reported('workFailed'), { cause: 'not-started', detail: 'the Ray node exited: raylet ended' })
})

test('the first program with Ray on a host starts once Ray is up', async (t) => {
  const ray = gate()
  const world = await testWork(t, { start: ray.promise, command: ['python', 'main.py'], isFirstRay: true })
  const { done, onRay, reports, reported } = world
  world.prepare()
  world.join()
  world.start()
  while (!done.includes('head')) await new Promise((resolve) => setImmediate(resolve))
  onRay({ type: 'open' })
  await new Promise((resolve) => setTimeout(resolve, 100))
  t.false(reports.some(({ type }) => type === 'workReady'))
  ray.resolve()
  await reported('workReady')
})

for (const [asked, given] of [
  [30_000, 30_000],
  [600_000, 60_000],
  [undefined, 1_500]
] as const)
  test(`a program that may save its work for ${asked} ms gets ${given} ms where the provider allows 60 s`, async (t) => {
    const world = await testWork(t)
    await runToEnd(world)
    world.stop(true, asked)
    await world.reported('stopped')
    t.deepEqual(world.graces, [given])
  })

test('a stopped program that fills the disk while it saves its work is ended at once', async (t) => {
  let freeMib = 90_000
  const world = await testWork(t, { freeMib: () => freeMib })
  // The watch does not keep the process alive, so the test has to.
  const alive = setInterval(() => {}, 60_000)
  t.teardown(() => clearInterval(alive))
  await runProgram(world)
  world.stop(true, 30_000)
  while (world.graces.length === 0) await new Promise((resolve) => setImmediate(resolve))
  freeMib = 10
  while (world.graces.length === 1) await new Promise((resolve) => setImmediate(resolve))
  t.deepEqual(world.graces, [30_000, 0])
  world.exit({ code: null, signal: 'SIGKILL', oomKilled: false, lastLines: [], summary: 'killed' })
  await world.reported('stopped')
  t.like(
    world.events.find(({ event }) => event === 'work:disk-full'),
    { job: JOB }
  )
})

test('a program that fails on a full disk is not blamed for it', async (t) => {
  let freeMib = 90_000
  const world = await testWork(t, { freeMib: () => freeMib })
  await runProgram(world)
  freeMib = 0
  const lastLines = ['OSError: [Errno 28] No space left on device']
  world.exit({ code: 1, signal: null, oomKilled: false, lastLines, summary: 'exit code 1' })
  const { cause, detail, lastLines: said } = await world.reported('workFailed')
  t.is(cause, 'runtime-failed')
  t.regex(detail, /^the disk of this host is full/)
  t.deepEqual(said, lastLines)
})

test('if the output cannot be packed, a note with the reason is kept in its place', async (t) => {
  const pack = Promise.reject(new RayError(RayErrorCode.packFailed, 'too many processes'))
  pack.catch(() => {})
  const world = await testWork(t, { pack })
  const { kept, reported, stop } = world
  await runToEnd(world)
  stop(true)
  const { output } = await reported('stopped')
  t.true((output?.sizeBytes ?? 0) > 6, 'an archive with swarm-lost.txt')
  t.deepEqual(kept, ['output', 'hello\n'])
})

test('a stop that failed can be repeated, and returns the output and log that the first one kept', async (t) => {
  const failures = [new Error('processes do not die')]
  const destroy = async (): Promise<void> => {
    const failure = failures.pop()
    if (failure !== undefined) throw failure
  }
  const world = await testWork(t, { destroy })
  const { done, events, kept, reported, stop } = world
  await runToEnd(world)
  stop(true)
  while (!events.some(({ event }) => event === 'work:stop-failed'))
    await new Promise((resolve) => setImmediate(resolve))
  stop(true)
  t.like(await reported('stopped'), { output: { sizeBytes: 6 }, log: { sizeBytes: 6 } })
  t.deepEqual(kept, ['output', 'hello\n'])
  t.is(done.filter((step) => step === 'pack').length, 1)
})

test('a log that the job made longer than any disk is kept up to its limit', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-log-'))
  t.teardown(() => rm(folder, { recursive: true }))
  const blobs = { copyIn: async (file: string) => ({ sha256: '', sizeBytes: (await stat(file)).size }) }
  const files = new LeaseFiles({ folder, blobs, effect: { job: JOB, attempt: 1 }, clock: systemClock } as never)
  await files.make()
  await files.beginLog(files.programLog)
  await truncate(files.programLog, 2 ** 40)
  t.is((await files.keepLog()).sizeBytes >> 20, 64)
})

test('effects that come before the network exists wait for it', async (t) => {
  const network = gate()
  const { done, reported, prepare, join: joinMesh, start } = await testWork(t, { network: network.promise })
  prepare()
  joinMesh()
  start('worker')
  while (!done.includes('network')) await new Promise((resolve) => setImmediate(resolve))
  t.deepEqual(done, ['network'])
  network.resolve()
  await reported('workReady')
  t.deepEqual([...done].sort(), ['addresses 100.64.0.1/16', 'network', 'sandbox', 'worker'])
})

test('a stop ends a start that is under way, and after it only `stopped` is reported', async (t) => {
  for (const at of ['network', 'sandbox', 'archive', 'start'] as const) {
    const held = gate()
    const { reports, done, reported, prepare, join: joinMesh, start, stop } = await testWork(t, { [at]: held.promise })
    prepare()
    joinMesh()
    start()
    if (at === 'start') while (!done.includes('head')) await new Promise((resolve) => setImmediate(resolve))
    stop(false)
    held.resolve()
    t.like(await reported('stopped'), { output: undefined, log: undefined }, at)
    t.true(done.includes('destroy'), at)
    t.deepEqual(
      reports.filter(({ type }) => type === 'workReady' || type === 'workFailed'),
      [],
      at
    )
  }
})

test('a second stop changes nothing, and a stop for an unknown lease is confirmed too', async (t) => {
  const { work, done, reports, reported, prepare, stop } = await testWork(t)
  prepare()
  await reported('prepared')
  stop(false)
  stop(true)
  await reported('stopped')
  t.is(reports.filter(({ type }) => type === 'stopped').length, 1)
  const other = `${JOB}/9`
  work.handle({ type: 'stopWork', lease: other, epoch: 1, pack: true })
  while (reports.length < 3) await new Promise((resolve) => setImmediate(resolve))
  t.like(reports.at(-1), { type: 'stopped', lease: other, epoch: 1 })
  t.is(done.filter((step) => step === 'destroy').length, 2)
})

test('effects of another epoch are ignored', async (t) => {
  const { work, done, reported, prepare } = await testWork(t)
  prepare()
  await reported('prepared')
  work.handle({ type: 'startWork', lease, epoch: epoch - 1, role: 'head', token: new Uint8Array(32) })
  work.handle({ type: 'stopWork', lease, epoch: epoch - 1, pack: false })
  t.false(done.includes('head'))
})

test('a failure is reported once, with its cause and the last lines', async (t) => {
  const { reports, reported, prepare, onRay } = await testWork(t, {
    sandbox: Promise.reject(new Error('bwrap is gone\nline 1\nline 2'))
  })
  prepare()
  t.like(await reported('workFailed'), {
    cause: 'preparing-failed',
    detail: 'bwrap is gone',
    lastLines: ['line 1', 'line 2']
  })
  onRay({ type: 'died', part: 'raylet', reason: 'raylet ended' })
  t.is(reports.filter(({ type }) => type === 'workFailed').length, 1)
})

test('if Ray dies while the work runs, the work fails', async (t) => {
  const { reported, prepare, join: joinMesh, start, onRay } = await testWork(t)
  prepare()
  joinMesh()
  start()
  await reported('workReady')
  onRay({ type: 'died', part: 'raylet', reason: 'raylet ended' })
  t.like(await reported('workFailed'), { cause: 'runtime-failed', detail: 'raylet ended' })
})

test('if Ray dies while the working directory still arrives, the work fails at once', async (t) => {
  const world = await testWork(t, { archive: gate().promise })
  const { done, reports, onRay } = world
  world.prepare()
  world.join()
  world.start()
  // Ray has started by the next iteration of the event loop.
  while (!done.includes('head')) await new Promise((resolve) => setImmediate(resolve))
  onRay({ type: 'died', part: 'raylet', reason: 'raylet ended' })
  t.like(reports.at(-1), { type: 'workFailed', cause: 'runtime-failed', detail: 'raylet ended' })
})

test('names and addresses of members are the same on every node', (t) => {
  t.is(jobName('me', JOB, 1).length, 10)
  t.not(jobName('me', JOB, 1), jobName('me', JOB, 2))
  const { ipv4, ipv6 } = memberAddresses(JOB, 'peer', 258)
  t.is(ipv4, '100.64.1.2')
  t.regex(ipv6, /^fd[0-9a-f]{2}:[0-9a-f]{4}:[0-9a-f]{4}:0000(:[0-9a-f]{4}){4}$/)
  t.true(ipv6.startsWith(overlayPrefix(JOB).split('::')[0]!))
  t.deepEqual(memberAddresses(JOB, 'peer', 258), memberAddresses(JOB, 'peer', 258))
})

test('the deadline of a paid lease kills a program that is still saving', async (t) => {
  const world = await testWork(t)
  await runProgram(world)
  world.work.handle({ type: 'stopWork', lease, epoch, pack: true, graceMs: 600_000, withinMs: 50 })
  while (world.graces.length < 2) await new Promise((resolve) => setImmediate(resolve))
  t.is(world.graces[1], 0)
  world.exit({ code: null, signal: 'SIGKILL', oomKilled: false, lastLines: [], summary: 'killed' })
  await world.reported('stopped')
})

test('a payment moves the deadline, and the end of the program is reported', async (t) => {
  const world = await testWork(t)
  await runProgram(world)
  for (const withinMs of [1, 57_000])
    world.work.handle({ type: 'stopWork', lease, epoch, pack: true, graceMs: 50_000, withinMs })
  // Timers fire in order, so the first deadline has passed after this one.
  do await new Promise((resolve) => setTimeout(resolve, 2))
  while (world.graces.length === 0)
  t.deepEqual(world.graces, [50_000])
  world.exit({ code: 0, signal: null, oomKilled: false, lastLines: [], summary: 'saved' })
  await world.reported('graceOver')
  await world.reported('stopped')
})
