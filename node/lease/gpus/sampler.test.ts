import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import type { ExecutionContext } from 'ava'
import { systemClock } from '../../core/clock.ts'
import { identifyProcess } from '../../machine/privileged/host/process-table.ts'
import { SupervisedProcess } from './endless-program.ts'
import { replayNvidiaSmi } from './_nvidia-smi.ts'
import { SmiSampler } from './sampler.ts'
import type { GpuSample } from './samples.ts'

const GPU_ROWS = `GPU-aa, 00000000:18:00.0, 97, 20480, 24564, 71, 412.73, 450.00
GPU-bb, 00000000:5E:00.0, [N/A], 13, 40960, 34, 62.10, 400.00
`
const PROCESSES = `
==============NVSMI LOG==============

Attached GPUs                             : 2
GPU 00000000:18:00.0
    Processes                             : None

GPU 00000000:5E:00.0
    Processes
        GPU instance ID                   : 2
        Compute instance ID               : 0
        Process ID                        : 101
            Type                          : C
            Name                          : python
            Used GPU Memory               : 9000 MiB

`
const slice = (uuid: string, gpuInstance: number) => ({
  parent: 'GPU-bb',
  uuid,
  profile: '3g.20gb',
  vramMib: 19968,
  gpuInstance,
  computeInstance: 0,
  capabilityPaths: []
})
const GPUS = [
  { uuid: 'GPU-aa', mig: [] },
  { uuid: 'GPU-bb', mig: [slice('MIG-2', 2), slice('MIG-9', 9)] }
]

/** The next samples that fit. */
function next(sampler: SmiSampler, fits: (samples: readonly GpuSample[]) => boolean) {
  return new Promise<readonly GpuSample[]>((resolve) => {
    const stop = sampler.subscribe((samples) => {
      if (!fits(samples)) return
      stop()
      resolve(samples)
    })
  })
}

const isAlive = (pid: number): boolean => identifyProcess(pid) !== undefined

async function startedIn(t: ExecutionContext, folder: string): Promise<number[]> {
  const pids = (await readFile(join(folder, 'started'), 'utf8')).trim().split('\n').map(Number)
  t.true(pids.length > 0)
  return pids
}

test.serial('the video engines are measured, and a driver without their fields still gives the others', async (t) => {
  const row = 'GPU-aa, 00000000:18:00.0, 0, 400, 24564, 50, 90, 450'
  for (const [replayed, videoPct] of [
    [{ gpus: `${row}, [N/A], 63\n` }, 63],
    [{ gpus: `${row}\n`, unknownField: 'utilization.encoder' }, undefined]
  ] as const) {
    await replayNvidiaSmi(t, { ...replayed, processes: PROCESSES })
    const sampler = new SmiSampler({ gpus: GPUS, clock: systemClock })
    t.teardown(() => sampler.close())
    const [sample] = await next(sampler, (all) => all.length > 0)
    t.like(sample, { utilisationPct: 0, memoryUsedMib: 400, videoPct })
  }
})

test.serial('GPUs and MIG slices have their values and processes, from two programs that run on', async (t) => {
  const folder = await replayNvidiaSmi(t, { gpus: GPU_ROWS, processes: PROCESSES })
  const sampler = new SmiSampler({ gpus: GPUS, clock: systemClock })
  t.teardown(() => sampler.close())
  const samples = await next(
    sampler,
    (all) => all.length === 4 && all.every(({ processes }) => processes !== undefined)
  )
  const values = samples.map(({ atMs: _, ...rest }) => rest)
  const python = { pid: 101, name: 'python', memoryMib: 9000, kind: 'compute' }
  const shared = { memoryTotalMib: 19968, temperatureC: 34, powerW: 62.1, powerLimitW: 400 }
  t.like(values[0], { uuid: 'GPU-aa', utilisationPct: 97, memoryUsedMib: 20480, processes: [] })
  t.like(values[1], { uuid: 'GPU-bb', memoryUsedMib: 13, processes: [python] })
  t.deepEqual(values.slice(2) as unknown[], [
    { ...shared, uuid: 'MIG-2', memoryUsedMib: 9000, processes: [python] },
    { ...shared, uuid: 'MIG-9', memoryUsedMib: 0, processes: [] }
  ])
  t.is(sampler.latest('GPU-aa')?.powerW, 412.73)
  t.is(sampler.latest('GPU-cc'), undefined)

  const pids = await startedIn(t, folder)
  t.is(pids.length, 2)
  await sampler.close()
  t.deepEqual(pids.filter(isAlive), [])
})

test.serial('a GPU that is not heard of any more has no latest sample', async (t) => {
  await replayNvidiaSmi(t, { gpus: GPU_ROWS, processes: PROCESSES })
  let monoMs = 0
  const sampler = new SmiSampler({ gpus: GPUS, clock: { monoMs: () => monoMs, wallMs: () => 5 } })
  await next(sampler, (all) => all.length === 4)
  t.is(sampler.latest('GPU-aa')?.atMs, 5)
  await sampler.close()
  monoMs = 60_000
  t.is(sampler.latest('GPU-aa'), undefined)
})

test.serial('a program that has died is started again', async (t) => {
  const folder = await replayNvidiaSmi(t, { gpus: GPU_ROWS, processes: PROCESSES })
  const sampler = new SmiSampler({ gpus: GPUS, clock: systemClock, firstPauseMs: 10 })
  t.teardown(() => sampler.close())
  // Only a sample with processes shows that both programs have started.
  await next(sampler, (all) => all[0]?.processes !== undefined)
  const first = await startedIn(t, folder)
  for (const pid of first) process.kill(pid, 'SIGKILL')
  while ((await startedIn(t, folder)).length < 4) await next(sampler, () => true)
  t.deepEqual(first.filter(isAlive), [])
})

test.serial('the programs end with the node, also if it is killed', async (t) => {
  const folder = await replayNvidiaSmi(t, { gpus: GPU_ROWS, processes: PROCESSES })
  const script = `
    import { SmiSampler } from ${JSON.stringify(join(import.meta.dirname, 'sampler.ts'))}
    const clock = { monoMs: () => 0, wallMs: () => 0 }
    const sampler = new SmiSampler({ gpus: [{ uuid: 'GPU-aa', mig: [] }], clock })
    sampler.subscribe((all) => { if (all[0]?.processes !== undefined) console.log('ready') })
    setInterval(() => {}, 1000)`
  const node = spawn(process.execPath, ['--input-type=module-typescript', '-e', script], {
    stdio: ['ignore', 'pipe', 'inherit']
  })
  await once(node.stdout, 'data')
  const pids = await startedIn(t, folder)
  t.deepEqual(pids.filter(isAlive), pids)
  node.kill('SIGKILL')
  await once(node, 'exit')
  while (pids.some(isAlive)) await new Promise((resolve) => setTimeout(resolve, 10))
  t.pass()
})

test.serial('nvidia-smi finds a driver of which only LD_LIBRARY_PATH of the node knows', async (t) => {
  const before = process.env.LD_LIBRARY_PATH
  process.env.LD_LIBRARY_PATH = '/nonexistent/driver'
  const { promise: line, resolve: onLine } = Promise.withResolvers<string>()
  const argv = ['sh', '-c', 'echo "$LD_LIBRARY_PATH"; exec sleep 600'] as const
  const program = new SupervisedProcess({ argv, onLine, silenceMs: 60_000 })
  if (before === undefined) delete process.env.LD_LIBRARY_PATH
  else process.env.LD_LIBRARY_PATH = before
  t.teardown(async () => await program.close())
  t.is(await line, '/nonexistent/driver')
})
