import { existsSync } from 'node:fs'
import { mkdir, readdir, utimes, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import test from 'ava'
import { A, environment, MIB, never, pinned, testEnvironments } from '../_layers.ts'
import { LayerErrorCode } from '../errors.ts'
import { LayerIndex } from './layer-index.ts'
import { packagesId } from '../layer-names.ts'
import { estimateBuildMs, layersToEvict } from './layer-policy.ts'
import { digestOfText, layerTag } from './layers.ts'

test('the least recently used environments are removed until the rest fits, and those in use stay', (t) => {
  const stamp = (key: string, usedAt: number, mib: number) => ({
    key,
    usedAt,
    lock: key,
    sizeBytes: mib * MIB,
    buildMs: 1
  })
  const all = [stamp('new', 3, 10), stamp('old', 1, 10), stamp('middle', 2, 10)]
  const keys = (cap: number, kept: string[] = []): string[] =>
    layersToEvict(all, cap * MIB, new Set(kept)).map(({ key }) => key)
  t.deepEqual(keys(30), [])
  t.deepEqual(keys(29), ['old'])
  t.deepEqual(keys(10), ['old', 'middle'])
  t.deepEqual(keys(10, ['old']), ['middle', 'new'])
  t.deepEqual(keys(0, ['old', 'new']), ['middle'], 'environments in use can exceed the limit')
})

test('the estimate for a build comes from earlier ones, of which the newest counts half', (t) => {
  t.is(estimateBuildMs([]), undefined)
  const small = Array.from({ length: 9 }, (_, usedAt) => ({ buildMs: 100, usedAt }))
  t.is(estimateBuildMs(small), 5_000, 'never less than pip needs to start')
  t.is(estimateBuildMs(small.slice(0, 1)), 30_050, 'the next one may be torch')
  t.is(
    estimateBuildMs([
      { buildMs: 40_000, usedAt: 2 },
      { buildMs: 20_000, usedAt: 1 }
    ]),
    40_000
  )
})

test('the name of an environment contains its lock, its Python and its architecture', (t) => {
  t.is(layerTag(environment), 'ray-1-numpy-2-py3.11-x86_64-venv')
  t.is(new LayerIndex('/x', 'py3.11-x86_64').keyOf(A), `${A}-py3.11-x86_64`)
})

test('an environment is built once, listed in bids, and found by other nodes', async (t) => {
  const world = await testEnvironments(t)
  const layers = await world.open()
  const file = pinned('x')
  t.deepEqual(await layers.summary(), { environments: [], buildMs: undefined })
  const lock = await layers.locks.find(file, world.emit, never)
  t.is(lock, file.text)
  const want = { lock, requirements: file.digest, text: file.text, lease: 'l', isForeign: false }
  const [one, two] = await Promise.all([layers.use(want, world.emit, never), layers.use(want, world.emit, never)])
  t.is(world.builds.length, 1, 'two leases share one build')
  t.false(one.wasBuilt)
  t.is(one.path, two.path)
  t.true(existsSync(join(one.path ?? '', 'x.py')))
  t.deepEqual(await layers.summary(), { environments: [file.digest], buildMs: 30_000 })
  t.true(world.changes() > 0)
  const other = await world.open()
  const three = await other.use(want, world.emit, never)
  t.true(three.wasBuilt)
  t.is(world.builds.length, 1)
  t.deepEqual(
    (await readdir(world.dir)).filter((name) => name.startsWith('.')),
    [],
    'no temporary files are left'
  )
  const progress = 'environment:progress'
  t.deepEqual(
    world.events,
    ['environment:building', progress, progress, 'environment:built'],
    'without uv, pip says so'
  )
})

test('a job without Ray may have packages with which Ray does not run, and no job with Ray gets them', async (t) => {
  const world = await testEnvironments(t)
  const layers = await world.open()
  const { digest, text } = pinned('ray')
  const use = async (withoutRay: boolean) => {
    const requirements = packagesId(digest, withoutRay ? 'none' : 'managed')
    const lock = await layers.locks.find({ digest: requirements, text }, world.emit, never)
    return await layers.use({ lock, requirements, text, lease: 'l', isForeign: false }, world.emit, never)
  }
  await t.throwsAsync(use(false), { code: LayerErrorCode.clash })
  t.false((await use(true)).wasBuilt)
  t.true((await use(true)).wasBuilt)
  t.deepEqual((await layers.summary()).environments, [digest], 'bids name the file itself')
  await t.throwsAsync(use(false), { code: LayerErrorCode.clash })
})

test('above the limit the least recently used environment is removed, and never one that a lease uses', async (t) => {
  const world = await testEnvironments(t, Math.floor(2.5 * MIB))
  const layers = await world.open()
  const use = async (name: string) => {
    const file = pinned(name)
    return await layers.use(
      { lock: file.text, requirements: file.digest, text: file.text, lease: name, isForeign: false },
      world.emit,
      never
    )
  }
  const first = await use('first')
  const second = await use('second')
  await second.release()
  await utimes(`${second.path}.json`, 1, 1)
  await use('third')
  t.true(existsSync(first.path ?? ''), 'in use')
  t.false(existsSync(second.path ?? ''), 'the only one that is not in use')
  await first.release()
  t.true((await use('second')).path === second.path, 'it is built again')
})

test('an environment that is larger than the limit is a problem of this host, and leaves nothing', async (t) => {
  const world = await testEnvironments(t, MIB)
  world.gate.mib = 2
  const layers = await world.open()
  const file = pinned('large')
  const want = { lock: file.text, requirements: file.digest, text: file.text, lease: 'l', isForeign: false }
  const error = await t.throwsAsync(layers.use(want, world.emit, never), { code: LayerErrorCode.full })
  t.regex(error?.message ?? '', /max-environments/)
  t.like(error, { isFinal: false })
  t.deepEqual(await readdir(join(world.dir, 'uses')), [])
  t.deepEqual((await readdir(world.dir)).sort(), ['locks', 'python', 'requirements', 'uses'])
})

test('a build that fails leaves large packages for the next attempt, but never more than the limit', async (t) => {
  const world = await testEnvironments(t, MIB)
  world.gate.mib = 2
  const layers = await world.open()
  for (const [at, digit] of ['a', 'b'].entries()) {
    const folder = join(world.dir, 'wheels', digit.repeat(64))
    await mkdir(folder, { recursive: true })
    await writeFile(join(folder, 'x.whl'), Buffer.alloc(0.75 * MIB))
    await utimes(folder, at + 1, at + 1)
  }
  const file = pinned('large')
  const want = { lock: file.text, requirements: file.digest, text: file.text, lease: 'l', isForeign: false }
  await t.throwsAsync(layers.use(want, world.emit, never), { code: LayerErrorCode.full })
  t.deepEqual(await readdir(join(world.dir, 'wheels')), ['b'.repeat(64)])
})

test('if a lease ends, its build goes on, and the next attempt finds it', async (t) => {
  const world = await testEnvironments(t)
  const opened = Promise.withResolvers<void>()
  world.gate.open = opened.promise
  const layers = await world.open()
  const file = pinned('slow')
  const want = { lock: file.text, requirements: file.digest, text: file.text, lease: 'l', isForeign: false }
  const left = new AbortController()
  const first = layers.use(want, world.emit, left.signal)
  left.abort(new Error('the lease is over'))
  await t.throwsAsync(first, { message: 'the lease is over' })
  const second = layers.use(want, world.emit, never)
  opened.resolve()
  await second
  t.is(world.builds.length, 1)
})

test('an environment from another member’s lock is listed in bids, but the lock never counts as this host’s own', async (t) => {
  const world = await testEnvironments(t)
  const layers = await world.open()
  const file = { digest: digestOfText('x\n'), text: 'x\n' }
  const lock = pinned('x').text
  t.is(await layers.locks.built(file.digest), undefined)
  await layers.use({ lock, requirements: file.digest, text: file.text, lease: 'l', isForeign: true }, world.emit, never)
  t.is(await layers.locks.built(file.digest), lock)
  t.deepEqual((await layers.summary()).environments, [file.digest])
  t.is(await layers.locks.recent(file.digest), undefined)
  await t.throwsAsync(
    layers.use({ lock: '--index-url x\n', requirements: A, text: '', lease: 'l', isForeign: true }, world.emit, never),
    { code: LayerErrorCode.requirements }
  )
})

test('the lock of a file counts for a day', async (t) => {
  const world = await testEnvironments(t)
  const layers = await world.open()
  const file = pinned('x')
  await layers.locks.find(file, world.emit, never)
  t.is(await layers.locks.recent(file.digest), file.text)
  world.clock.now += 25 * 3_600_000
  t.is(await layers.locks.recent(file.digest), undefined)
  t.deepEqual((await layers.summary()).environments, [])
})

test('marks and folders of dead processes are removed at the start', async (t) => {
  const world = await testEnvironments(t)
  const index = new LayerIndex(world.dir, 'py3.11-x86_64')
  await index.open()
  await writeFile(join(world.dir, 'uses', `${A}-py3.11-x86_64~4194305~x`), '')
  await mkdir(join(world.dir, '.building-4194305-x'))
  await mkdir(join(world.dir, `.building-${process.pid}-y`))
  await index.open()
  t.deepEqual(await readdir(join(world.dir, 'uses')), [])
  t.deepEqual(
    (await readdir(world.dir)).filter((name) => name.startsWith('.')),
    [`.building-${process.pid}-y`]
  )
})

test('marks and folders of an earlier process with the same pid are removed too', async (t) => {
  const world = await testEnvironments(t)
  const index = new LayerIndex(world.dir, 'py3.11-x86_64')
  await index.open()
  const left = [
    `uses/${A}-py3.11-x86_64~${process.pid}~x`,
    `.queued-${process.pid}-build-x`,
    `.building-${process.pid}-x`
  ]
  const before = new Date(performance.timeOrigin - 1000)
  for (const name of left) {
    await writeFile(join(world.dir, name), '')
    await utimes(join(world.dir, name), before, before)
  }
  const own = await index.markUse(A, 'mine')
  await index.open()
  t.deepEqual(await readdir(join(world.dir, 'uses')), [basename(own)])
  t.deepEqual((await readdir(world.dir)).sort(), ['locks', 'requirements', 'uses'])
})
