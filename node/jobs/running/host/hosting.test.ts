import test from 'ava'
import { systemClock } from '../../../core/clock.ts'
import { scratch } from '../../../files/data/_sets.ts'
import type { Host } from './host.ts'
import { Hosting, type HostingOptions } from './hosting.ts'

const HOST: Host = { privileged: undefined, environment: undefined, resources: undefined, missing: [], swept: [] }

/** A machine that gets Ray after the start of its node. */
async function setUp(openCache: () => Promise<void>) {
  const options = {
    config: { meshPorts: { first: 1, last: 2 }, egress: 'none', images: ['off'], dataDir: '/nonexistent' },
    version: '0.1.0',
    bulk: { openCache },
    makeWork: (host: Host) => ({ host }),
    probe: async () => HOST
  }
  return await Hosting.open(options as unknown as HostingOptions, { ...HOST, missing: ['Ray is not installed'] })
}

test('whoever asks while a machine is being prepared waits until it can run jobs', async (t) => {
  const begun = Promise.withResolvers<void>()
  const opened = Promise.withResolvers<void>()
  const hosting = await setUp(async () => {
    begun.resolve()
    await opened.promise
  })
  const first = hosting.retry()
  await begun.promise
  let isReady = false
  const second = hosting.retry().then(() => (isReady = true))
  await new Promise((resolve) => setImmediate(resolve))
  t.false(isReady)
  t.is((await hosting.settings()).runtimeMissing, 'Ray is not installed')
  opened.resolve()
  await Promise.all([first, second])
  t.is((await hosting.settings()).runtimeMissing, '')
  t.like(hosting.work, { host: HOST })
})

test('a machine that could not be prepared is prepared at the next look', async (t) => {
  const problems = [new Error('no space left')]
  const hosting = await setUp(async () => {
    const problem = problems.pop()
    if (problem !== undefined) throw problem
  })
  await t.throwsAsync(hosting.retry(), { message: 'no space left' })
  t.is((await hosting.settings()).runtimeMissing, 'Ray is not installed')
  await hosting.retry()
  t.is((await hosting.settings()).runtimeMissing, '')
})

test('on a machine with AMD GPUs alone, no job gets one before its test', async (t) => {
  const unit = { unit: 'AMD-0000:83:00.0', model: 'mi300x' }
  const devices = new Map([[unit.unit, { uuid: unit.unit, minor: 128, driver: 'amd' }]])
  const options = {
    config: {
      meshPorts: { first: 1, last: 2 },
      egress: 'none',
      images: ['off'],
      dataDir: await scratch(t),
      powerLimit: ''
    },
    version: '0.1.0',
    self: 'a',
    clock: systemClock,
    leased: () => new Set(),
    bulk: { openCache: async () => {} },
    makeWork: () => ({ close: async () => {} }),
    events: { subscribe: () => () => {} }
  } as unknown as HostingOptions
  const resources = { gpus: [], devices, units: [unit] } as unknown as Host['resources']
  const hosting = await Hosting.open(options, {
    ...HOST,
    privileged: { level: 'full', keepReady: async (_count: number) => {} },
    environment: { path: '/nowhere' },
    resources
  } as Host)
  t.teardown(async () => await hosting.close())
  t.deepEqual((await hosting.settings()).testing, [unit.unit])
})
