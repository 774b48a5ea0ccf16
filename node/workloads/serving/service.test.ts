import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { WorkloadFolder, type PackedProgram } from '../base/workload-folder.ts'
import type { ProgramJob } from '../base/program-job.ts'
import { explainWriteError } from '../base/state-file.ts'
import { FakeNode } from '../base/_fake-node.ts'
import { Service } from './service.ts'
import type { ServiceSetup, ServiceView } from './setup.ts'

const needs = { termMs: 86_400_000, nodes: 1, maxPriceMicroPerGpuHour: 0 }
const job = { needs, command: ['python', 'main.py'] } as unknown as ProgramJob
const plan = { job, port: 8000, replicas: 1, maxRequests: 256, loadMs: 60_000 }

/** Saves a change of the program only when the test allows it. */
class SlowFolder extends WorkloadFolder<ServiceSetup> {
  readonly saving = Promise.withResolvers<void>()
  readonly mayEnd = Promise.withResolvers<void>()

  override async save(setup: ServiceSetup, program?: PackedProgram): Promise<void> {
    if (setup.generation === 2) {
      this.saving.resolve()
      await this.mayEnd.promise
    }
    await super.save(setup, program)
  }
}

test('a change is kept on the disk if the program before first answers while it is saved', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-service-'))
  let hasLoaded = false
  const node = new FakeNode((id) => (req, res) => {
    const isReady = hasLoaded && id === 'j-1'
    res.writeHead(!isReady ? 503 : req.url === '/health' ? 200 : 404).end()
  })
  const archive = join(dir, 'packed')
  await writeFile(archive, '')
  const folder = new SlowFolder(join(dir, 'chat'), 'service')
  const setup = { ...plan, name: 'chat', generation: 1, openedAt: Date.now() }
  await folder.save(setup, { archive, env: {} })
  const earlier = new WorkloadFolder<ServiceSetup>(join(folder.dir, 'earlier'), 'service')
  await earlier.save({ ...setup, generation: 0 }, await folder.program())
  const answered = Promise.withResolvers<void>()
  const service = new Service({
    node,
    folder,
    setup,
    results: join(dir, 'replicas'),
    isNew: true,
    now: () => performance.now(),
    onChange: () => {
      if (service.ready().length > 0) answered.resolve()
    }
  })
  t.teardown(async () => {
    await service.leave()
    node.close()
    await rm(dir, { recursive: true, force: true })
  })
  service.start()
  const changing = service.replace(() => ({ ...plan, port: 9000 }))
  await folder.saving.promise
  hasLoaded = true
  await answered.promise
  folder.mayEnd.resolve()
  await changing
  // Waits for all that is still to be saved.
  await service.leave()
  t.like(await folder.read(), { generation: 2, port: 9000 })
  t.like(await earlier.read(), { generation: 0 }, 'the new program may still fail')
})

test('if nobody takes a changed program after a pause has begun for it, the old one comes back', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-service-'))
  const node = new FakeNode(() => (_, res) => void res.end())
  node.room = 1
  const archive = join(dir, 'packed')
  await writeFile(archive, '')
  const folder = new WorkloadFolder<ServiceSetup>(join(dir, 'chat'), 'service')
  const setup = { ...plan, name: 'chat', generation: 1, openedAt: Date.now() }
  await folder.save(setup, { archive, env: {} })
  let skippedMs = 0
  let onChange = Promise.withResolvers<void>()
  const service = new Service({
    node,
    folder,
    setup,
    results: join(dir, 'replicas'),
    isNew: true,
    now: () => performance.now() + skippedMs,
    onChange: () => onChange.resolve()
  })
  t.teardown(async () => {
    await service.leave()
    node.close()
    await rm(dir, { recursive: true, force: true })
  })
  const until = async (isSo: (view: ServiceView) => boolean) => {
    for (;;) {
      onChange = Promise.withResolvers()
      const view = service.view('')
      if (isSo(view)) return view
      await onChange.promise
    }
  }
  service.start()
  await until(({ state, replicas }) => state === 'ready' && replicas[0]?.state === 'ready')
  await service.replace(() => ({ ...plan, mayPause: true }))
  await until(({ replicas }) => replicas.some(({ state }) => state === 'leaving'))
  // Somebody else is quicker.
  node.room = 0
  await until(({ replicas }) => replicas.length === 1 && replicas[0]?.job === 'j-3' && replicas[0].state === 'waiting')
  skippedMs = 121_000
  const { takenBack = '' } = await until((view) => view.takenBack !== undefined)
  t.regex(takenBack, /^no provider has accepted it/)
  node.room = 1
  t.like(await until(({ replicas }) => replicas.some(({ state }) => state === 'ready')), { generation: 1 })
})

/** A service whose disk is full. Its replicas fail. With `ends` they load for ever, and its time is over when the first runs. */
async function onFullDisk(t: ExecutionContext, { ends = false } = {}) {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-service-'))
  const node = new FakeNode((id) => {
    if (!ends) return () => node.end(id, 'failed', 'no such model')
    setup.endsAt = Date.now()
    return () => {}
  })
  const archive = join(dir, 'packed')
  await writeFile(archive, '')
  const disk = { isFull: false }
  class FullFolder extends WorkloadFolder<ServiceSetup> {
    override async save(setup: ServiceSetup, program?: PackedProgram): Promise<void> {
      if (disk.isFull)
        throw explainWriteError(this.file, Object.assign(new Error('ENOSPC: no space left'), { code: 'ENOSPC' }))
      await super.save(setup, program)
    }
  }
  const folder = new FullFolder(join(dir, 'chat'), 'service')
  const setup: ServiceSetup = { ...plan, name: 'chat', generation: 1, openedAt: Date.now() }
  await folder.save(setup, { archive, env: {} })
  disk.isFull = true
  const full = Promise.withResolvers<ServiceView>()
  const given = Promise.withResolvers<ServiceView>()
  const service = new Service({
    node,
    folder,
    setup,
    results: join(dir, 'replicas'),
    isNew: true,
    now: () => performance.now(),
    onChange: () => {
      const view = service.view('')
      if (view.note.includes('ENOSPC')) full.resolve(view)
      if (view.state === 'failed') given.resolve(view)
    }
  })
  t.teardown(async () => {
    await service.leave()
    node.close()
    await rm(dir, { recursive: true, force: true })
  })
  service.start()
  return { disk, folder, node, service, full: await full.promise, givenUp: given.promise }
}

test('a service on a full disk says so, and is given up only once that is saved', async (t) => {
  const { disk, folder, full, givenUp } = await onFullDisk(t)
  t.is(full.state, 'starting', 'as after a restart')
  t.regex(full.note, /service\.json cannot be written \(ENOSPC.*free some space/)
  disk.isFull = false
  t.regex((await givenUp).note, /^3 replicas in a row.*no such model/)
  t.regex((await folder.read())?.failure ?? '', /no such model/)
})

test('a service on a full disk rests at its end all the same, and saves that later', async (t) => {
  const { disk, folder, node, full } = await onFullDisk(t, { ends: true })
  t.like(full, { state: 'resting', wanted: 0 })
  t.is(node.submitted.length, 1)
  while (node.running.length > 0) await delay(10)
  disk.isFull = false
  while ((await folder.read())?.replicas !== 0) await delay(10)
  t.is((await folder.read())?.endsAt, undefined)
})

test('a service on a full disk can be stopped', async (t) => {
  const { service } = await onFullDisk(t)
  await t.notThrowsAsync(service.end())
})
