import { EventEmitter, once } from 'node:events'
import test from 'ava'
import { systemClock } from '../../core/clock.ts'
import type { Config } from '../../core/config/index.ts'
import type { Resources } from '../../machine/gpu/resources.ts'
import { replayNvidiaSmi } from './_nvidia-smi.ts'
import { Gpus, type GpusOptions } from './gpus.ts'

const unit = (id: string) => ({
  unit: id,
  model: 'rtx4090',
  vramMib: 24_564,
  memoryGb: 24,
  claimed: false,
  cpus: 1,
  memoryMib: 1
})

test.serial(
  'a GPU on which a program of this machine computes is no longer offered, and the other one is',
  async (t) => {
    await replayNvidiaSmi(t, {
      gpus: `GPU-aa, 00000000:18:00.0, 97, 9000, 24564, 71, 412.73, 450.00
GPU-bb, 00000000:5E:00.0, 0, 13, 24564, 34, 22.10, 450.00
`,
      processes: `
GPU 00000000:18:00.0
    Processes
        GPU instance ID                   : N/A
        Compute instance ID               : N/A
        Process ID                        : ${process.pid}
            Type                          : C
            Name                          : /usr/bin/python3
            Used GPU Memory               : 8900 MiB

GPU 00000000:5E:00.0
    Processes                             : None

`
    })
    const detected = ['GPU-aa', 'GPU-bb'].map((uuid) => ({ uuid, mig: [] }))
    const resources = { gpus: detected, units: [unit('GPU-aa'), unit('GPU-bb')] } as unknown as Resources
    const jobs = { node: '0a1b2c3d', leased: () => new Set<string>() }
    const gpus = new Gpus({ config: {} as Config, clock: systemClock, resources, jobs })
    t.teardown(async () => await gpus.close())
    t.is(gpus.settings().units.length, 2)
    // Memory and processes come from two programs, so the first change may be that of the memory alone.
    await new Promise<void>((resolve) => gpus.subscribe(() => gpus.settings().withheld?.length && resolve()))
    t.deepEqual(gpus.settings(), {
      units: [unit('GPU-bb')],
      withheld: [
        {
          unit: 'GPU-aa',
          model: 'rtx4090',
          reason: 'its owner is using it',
          ownUse: `python3, pid ${process.pid}`
        }
      ]
    })
  }
)

test('a GPU that cannot have its power limit is withheld until it can, or has another one', async (t) => {
  const detected = [{ uuid: 'GPU-cc', index: 0, mig: [] }]
  const resources = { gpus: detected, units: [unit('GPU-cc')], devices: new Map() } as unknown as Resources
  const problems: Array<string | undefined> = ['it can be 100 to 450 W', undefined, 'nvidia-smi is not responding']
  const tests = {
    sandboxes: { privileged: { powerProblem: async () => problems.pop() } },
    events: { subscribe: () => () => {} }
  } as unknown as GpusOptions['tests'] & object
  const jobs = { node: '0a1b2c3d', leased: () => new Set<string>() }
  const gpus = new Gpus({ config: { powerLimit: '250W' } as Config, clock: systemClock, resources, jobs, tests })
  t.teardown(async () => await gpus.close())
  await new Promise<void>((resolve) => gpus.subscribe(resolve))
  t.is(gpus.settings().withheld?.[0]?.reason, 'nvidia-smi is not responding (--power-limit)')
  await gpus.retry()
  t.deepEqual(gpus.settings().withheld, [])
  await gpus.limitPower('50W')
  t.is(gpus.settings().withheld?.[0]?.reason, 'it can be 100 to 450 W (--power-limit)')
  await gpus.limitPower('')
  t.deepEqual(gpus.settings().withheld, [])
})

test('GPUs are leased singly after a probe of partial leases that is inconclusive', async (t) => {
  const detected = ['GPU-aa', 'GPU-bb'].map((uuid, minor) => ({ uuid, minor, mig: [] }))
  const devices = new Map(detected.map((gpu) => [gpu.uuid, gpu]))
  const resources = { gpus: detected, units: [...devices.keys()].map(unit), devices } as unknown as Resources
  const events = new EventEmitter()
  const tests = {
    sandboxes: { dir: '/dev/null/no-sandbox' },
    stateOf: () => ({ provider: { live: {}, table: { leases: {} } } }),
    events: { subscribe: () => () => {}, emit: (event: { event: string }) => events.emit(event.event, event) }
  } as unknown as GpusOptions['tests'] & object
  const jobs = { node: '0a1b2c3d', leased: () => new Set<string>() }
  const gpus = new Gpus({ config: { powerLimit: '' } as Config, clock: systemClock, resources, jobs, tests })
  t.teardown(async () => await gpus.close())
  gpus.start()
  t.like(await once(events, 'gpu:probed'), [{ nccl: 'unknown' }])
  await gpus.retry()
  t.like(gpus.settings(), { testing: [], together: undefined })
  t.deepEqual(gpus.warnings, [])
})
