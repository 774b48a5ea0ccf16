import test from 'ava'
import type { SetProgress } from '../../../files/data/progress.ts'
import type { GpuSample } from '../../gpus/samples.ts'
import { LeaseUsage } from './usage.ts'

const unit = (name: string, model: string) => ({
  unit: name,
  model,
  vramMib: 1,
  memoryGb: 24,
  claimed: false,
  cpus: 2,
  memoryMib: 1024
})

test('a lease measures its own GPUs, and the share of its cores and its memory', async (t) => {
  let now = 1000
  let cpuMs = 500
  let taken = {}
  let onSamples = (_: readonly GpuSample[]): void => {}
  const usage = new LeaseUsage({
    effect: { units: [unit('GPU-a', 'rtx4090'), unit('claimed:0', 'a100')] },
    name: '0123456789',
    privileged: {
      usage: async () => ({ cpuMs, memoryMib: 300.4, receivedBytes: cpuMs * 10, sentBytes: 7 }),
      diskUsageMib: async () => 12
    },
    devices: new Map([['GPU-a', { uuid: 'GPU-a', minor: 0 }]]),
    gpuSamples: {
      latest: () => undefined,
      subscribe: (listener) => {
        onSamples = listener
        return () => (onSamples = () => {})
      }
    },
    clock: { monoMs: () => now, wallMs: () => now },
    data: () => [],
    streamed: () => ({ receivedBytes: 300, sentBytes: 40 }),
    onEnd: (all) => (taken = all)
  })
  usage.begin()
  onSamples([
    { uuid: 'GPU-a', atMs: 0, utilisationPct: 97, memoryUsedMib: 20_000, memoryTotalMib: 24_564, powerW: 400 },
    { uuid: 'GPU-b', atMs: 0, utilisationPct: 1 }
  ])
  // Two of four cores for a second.
  await new Promise(setImmediate)
  now += 1000
  cpuMs += 2000
  await usage.end()
  onSamples([{ uuid: 'GPU-a', atMs: 0, utilisationPct: 0 }])
  const [gpu, cpu] = usage.feed.view()
  t.is(usage.feed.view().length, 2)
  t.like(gpu, { unit: 'GPU-a', model: 'rtx4090', memoryTotalMib: 24_564 })
  t.deepEqual(gpu?.now, { utilisationPct: 97, memoryMib: 20_000, powerW: 400 })
  t.like(cpu, { unit: 'cpu', memoryTotalMib: 2048 })
  t.deepEqual(cpu?.now, { utilisationPct: 50, memoryMib: 300 })
  t.deepEqual(taken, { cpuMs: 2500, memoryMib: 300.4, receivedBytes: 25_300, sentBytes: 47, diskMib: 12 })
})

interface Moment {
  /** Of the second GPU. The first is always idle. */
  sample?: Pick<GpuSample, 'utilisationPct' | 'videoPct'> | 'missing'
  gapMs?: number
  isPreparing?: boolean
  haveBytes?: number
  receivedBytes?: number
  isTrafficUnknown?: boolean
}

const INTERRUPTIONS: Array<[title: string, moment: Moment, isIdle: boolean]> = [
  ['a few percent of use', { sample: { utilisationPct: 4 } }, true],
  ['a little traffic', { receivedBytes: 10_000 }, true],
  ['one busy GPU', { sample: { utilisationPct: 5 } }, false],
  ['a busy video encoder', { sample: { utilisationPct: 0, videoPct: 60 } }, false],
  ['an unknown utilization', { sample: {} }, false],
  ['a GPU that the driver does not list', { sample: 'missing' }, false],
  ['a gap in the samples', { gapMs: 60_000 }, false],
  ['a setup script, or a file from a model hub', { isPreparing: true }, false],
  ["a dataset's download", { haveBytes: 1 }, false],
  ["the program's own download", { receivedBytes: 5e6 }, false],
  ['traffic that is not measured', { isTrafficUnknown: true }, false]
]

for (const [title, interruption, isIdle] of INTERRUPTIONS)
  test(`${title} ${isIdle ? 'continues' : 'restarts'} the idle time`, async (t) => {
    let now = 0
    let moment: Moment = {}
    let onSamples = (_: readonly GpuSample[]): void => {}
    const uuids = ['GPU-a', 'GPU-b']
    const usage = new LeaseUsage({
      effect: { units: uuids.map((uuid) => unit(uuid, 'rtx4090')) },
      name: '0123456789',
      privileged: {
        usage: async () => (moment.isTrafficUnknown === true ? {} : { receivedBytes: moment.receivedBytes ?? 0 }),
        diskUsageMib: async () => 0
      },
      devices: new Map(uuids.map((uuid, minor) => [uuid, { uuid, minor }])),
      gpuSamples: {
        latest: () => undefined,
        subscribe(listener) {
          onSamples = listener
          return () => {}
        }
      },
      clock: { monoMs: () => now, wallMs: () => now },
      data: () => [{ haveBytes: moment.haveBytes ?? 2, sizeBytes: 2 } as SetProgress],
      isPreparing: () => moment.isPreparing === true,
      onEnd() {}
    })
    usage.begin()
    for (moment of [{}, {}, interruption]) {
      const { sample = { utilisationPct: 0 }, gapMs = 5000 } = moment
      now += gapMs
      const second = sample === 'missing' ? [] : [{ uuid: 'GPU-b', atMs: now, ...sample }]
      onSamples([{ uuid: 'GPU-a', atMs: now, utilisationPct: 0 }, ...second])
    }
    await usage.end()
    t.is(usage.idleMs(), isIdle ? 10_000 : 0)
  })
