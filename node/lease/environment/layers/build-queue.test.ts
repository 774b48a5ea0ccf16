import { writeFileSync } from 'node:fs'
import { mkdtemp, readdir, rename, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { never, pinned, testEnvironments } from '../_layers.ts'
import { LayerErrorCode } from '../errors.ts'
import { diskUsageBytes } from './layer.ts'
import { digestOfText, type Layers } from './layers.ts'

test('a build is ended with its pip when nobody waits for it any more, and can be started again', async (t) => {
  const world = await testEnvironments(t)
  const gate = Promise.withResolvers<void>()
  world.gate.open = gate.promise
  const layers = await world.open(1)
  const file = pinned('unwanted')
  const want = { lock: file.text, requirements: file.digest, text: file.text, lease: 'l', isForeign: false }
  const one = new AbortController()
  const two = new AbortController()
  const failed = Promise.withResolvers<void>()
  const emit = (event: string): void => {
    world.emit(event)
    if (event === 'environment:failed') failed.resolve()
  }
  const waits = [layers.use(want, emit, one.signal), layers.use(want, emit, two.signal)]
  await world.pips.started.promise
  one.abort(new Error('the first lease is over'))
  await t.throwsAsync(waits[0]!, { message: 'the first lease is over' })
  t.is(world.pips.killed, 0, 'the second lease still waits')
  world.clock.now += 90_000
  two.abort(new Error('the second lease is over'))
  await t.throwsAsync(waits[1]!, { message: 'the second lease is over' })
  await failed.promise
  t.deepEqual([world.pips.killed, world.pips.running, world.builds.length], [1, 0, 1])
  t.is((await layers.summary()).buildMs, 180_000, 'the next bid asks for more time')
  gate.resolve()
  t.false((await layers.use(want, world.emit, never)).wasBuilt)
  t.is(world.builds.length, 2)
  t.deepEqual(
    (await readdir(world.dir)).filter((name) => name.startsWith('.')),
    []
  )
})

test('after a resolution that was given up, the next bid asks for more time', async (t) => {
  const world = await testEnvironments(t)
  world.gate.open = new Promise(() => {})
  const layers = await world.open(1)
  const failed = Promise.withResolvers<void>()
  const emit = (event: string): void => (event === 'environment:failed' ? failed.resolve() : undefined)
  const lease = new AbortController()
  const wait = layers.locks.find({ digest: digestOfText('large\n'), text: 'large\n' }, emit, lease.signal)
  await world.pips.started.promise
  world.clock.now += 90_000
  lease.abort(new Error('the lease is over'))
  await t.throwsAsync(wait, { message: 'the lease is over' })
  await failed.promise
  t.is((await layers.summary()).buildMs, 180_000)
})

test('all nodes of a user build environments one after the other, and a bid says how long that takes', async (t) => {
  const world = await testEnvironments(t)
  const gate = Promise.withResolvers<void>()
  world.gate.open = gate.promise
  const nodes = [await world.open(), await world.open()]
  const use = async (layers: Layers, name: string) => {
    const file = pinned(name)
    const want = { lock: file.text, requirements: file.digest, text: file.text, lease: name, isForeign: false }
    return await layers.use(want, world.emit, never)
  }
  const all = ['a', 'b', 'c', 'd'].map(async (name, at) => await use(nodes[at % 2]!, name))
  await world.pips.started.promise
  // Waits until the others are in the queue.
  for (let buildMs = 0; buildMs !== 300_000; ) buildMs = (await nodes[0]!.summary()).buildMs ?? 0
  t.is(world.pips.running, 1)
  gate.resolve()
  for (const each of all) t.false((await each).wasBuilt)
  t.is(world.pips.maxRunning, 1)
  t.is((await nodes[1]!.summary()).buildMs, 5_000, 'an empty queue adds no time')
  t.true(world.events.includes('environment:waiting'))
})

test('a lease that leaves the queue does not delay those behind it', async (t) => {
  const world = await testEnvironments(t)
  const gate = Promise.withResolvers<void>()
  world.gate.open = gate.promise
  const layers = await world.open(1)
  const left = new AbortController()
  const use = async (name: string, signal: AbortSignal) => {
    const file = pinned(name)
    const want = { lock: file.text, requirements: file.digest, text: file.text, lease: name, isForeign: false }
    return await layers.use(want, world.emit, signal)
  }
  const first = use('first', never)
  await world.pips.started.promise
  const second = use('second', left.signal)
  const third = use('third', never)
  left.abort(new Error('left'))
  await t.throwsAsync(second, { message: 'left' })
  gate.resolve()
  await Promise.all([first, third])
  t.is(world.builds.length, 2)
})

test.serial('a folder whose size cannot be measured is an error, and does not count as empty', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-du-'))
  const path = process.env['PATH'] ?? ''
  t.teardown(async () => {
    process.env['PATH'] = path
    await rm(dir, { recursive: true, force: true })
  })
  const du = async (script: string): Promise<void> => {
    const file = join(dir, 'du.new')
    writeFileSync(file, `#!/bin/sh\n${script}\n`, { mode: 0o755 })
    await rename(file, join(dir, 'du'))
  }
  process.env['PATH'] = `${dir}:${path}`
  await du(`echo "du: cannot access '/x/y': No such file or directory" >&2; echo "12 /x"; exit 1`)
  t.is(await diskUsageBytes('/x', 1), 12 * 1024, 'files that disappeared do not matter')
  await du(`echo "du: cannot read directory '/x/y': Permission denied" >&2; echo "4 /x"; exit 1`)
  await t.throwsAsync(diskUsageBytes('/x', 1), {
    code: LayerErrorCode.failed,
    message: /cannot be measured.*Permission denied/
  })
  await du(`test -e ${dir}/again && { echo "8 /x"; exit 0; }; touch ${dir}/again; exit 1`)
  t.is(await diskUsageBytes('/x', 1), 8 * 1024, 'du is tried again')
})
