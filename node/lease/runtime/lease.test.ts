import { appendFile, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import test from 'ava'
import type { Privileged, SandboxProcess } from '../../machine/privileged/verbs.ts'
import { leaseLimits } from '../sandbox/limits.ts'
import { ProcessSpecs } from './process-specs.ts'
import type { StartMessage } from './ray/launcher.ts'
import { RayLease } from './lease.ts'
import type { StartOptions } from './runtime.ts'

const ENVIRONMENT = {
  key: 'k',
  path: '/data/env',
  python: '/data/env/bin/python',
  basePrefix: '/usr',
  pythonVersion: '3.11.7',
  pythonMinor: '3.11',
  rayVersion: '2.60.0',
  numpyVersion: '2.4.6'
}

/** Starts a head and returns the message that its launcher gets. The launcher then writes `output` to its log. */
async function startMessage(start: Partial<StartOptions>, output = 'Ray runtime started.\n'): Promise<StartMessage> {
  const logDir = await mkdtemp(join(tmpdir(), 'swarm-lease-unit-'))
  const stdin = new PassThrough()
  const ended = Promise.withResolvers<{ code: number; signal: null; oomKilled: boolean }>()
  const sandbox: SandboxProcess = { pid: 1, stdin, exited: ended.promise, kill: () => {} }
  const privileged = {
    level: 'full',
    createSandbox: async () => {
      await writeFile(join(logDir, 'ray.log'), '')
      return sandbox
    },
    destroy: async () => {}
  } as unknown as Privileged
  const host = { privileged, environment: ENVIRONMENT, lastStartWorked: false }
  const ray = new RayLease(host, 'a/1', () => {})
  const place = { name: 'a', limits: leaseLimits(1000, 1), gpus: [], gpuCount: 0, workDir: '/', logDir }
  try {
    await ray.prepare(place)
    const started = ray.startHead({ token: 'ab', headAddress: '100.64.255.1', provider: 'p', ...start })
    const message = JSON.parse(await text(stdin)) as StartMessage
    await appendFile(join(logDir, 'ray.log'), output)
    await started
    return message
  } finally {
    await ray.stop()
    await rm(logDir, { recursive: true })
  }
}

test('Ray starts a worker ahead, unless every member runs the job’s command or packages may replace Ray’s own', async (t) => {
  const { RAY_enable_worker_prestart: usual } = (await startMessage({})).env ?? {}
  t.is(usual, undefined, 'launch.py sets it')
  const { RAY_enable_worker_prestart: perNode, A } = (await startMessage({ perNode: true, env: { A: 'b' } })).env ?? {}
  t.is(perNode, '0')
  t.is(A, 'b')
  const { RAY_enable_worker_prestart: replacing } = (await startMessage({ workerAhead: false })).env ?? {}
  t.is(replacing, '0')
})

test('if the raylet dies while Ray starts, the start fails at once with the last lines of the log', async (t) => {
  const events = [
    { event: 'died', process: 'raylet' },
    { event: 'ended', code: 1 }
  ]
  const output = `no room for the store\n${events.map((event) => `swarm-launcher ${JSON.stringify(event)}\n`).join('')}`
  await t.throwsAsync(startMessage({}, output), {
    code: 'ERR_RAY_DIED',
    message: /raylet ended.*\n.*no room for the store/
  })
})

test("Ray's helpers start at once, and later if the job's program starts at the same time", async (t) => {
  t.is((await startMessage({})).helpersAfterS, 0)
  t.like(await startMessage({ programAhead: true }), { helpersAfterS: 10, logsAfterS: 0 })
  t.like(await startMessage({ perNode: true }), { helpersAfterS: 5, logsAfterS: 5 })
})

test("Ray's processes yield to the job's command only if every member runs it", async (t) => {
  t.false((await startMessage({})).givesWay)
  t.true((await startMessage({ perNode: true })).givesWay)
})

test('the worker that Ray starts ahead imports Ray Data only if asked to', async (t) => {
  const { RAY_preload_python_modules: without } = (await startMessage({})).env ?? {}
  t.is(without, undefined)
  const { RAY_preload_python_modules: having } = (await startMessage({ importsDataAhead: true })).env ?? {}
  t.is(having, '_swarm_ray.ahead')
})

test('Ray Data waits without a limit only in a job that can add workers, unless the job sets one', async (t) => {
  const name = 'RAY_DATA_EXECUTION_NO_PROGRESS_TIMEOUT_S'
  const limitOfProgram = (addsWorkers: boolean, env: Record<string, string> = {}): string | undefined => {
    const host = { privileged: {} as Privileged, environment: ENVIRONMENT }
    const place = { name: 'a', limits: leaseLimits(1000, 1), gpus: [], gpuCount: 0, workDir: '/', logDir: '/' }
    const job = { headAddress: '100.64.255.1', logFile: '/log', env }
    const specs = new ProcessSpecs({ ...host, ...place, logFile: job.logFile }, '')
    specs.configure({ ...job, token: 'ab', provider: 'p', addsWorkers })
    return specs.program({ ...job, argv: ['python', 'etl.py'] }, false).env?.[name]
  }
  t.is(limitOfProgram(false), undefined)
  t.is(limitOfProgram(true), '-1')
  t.is(limitOfProgram(true, { [name]: '600' }), '600')
  t.is((await startMessage({ addsWorkers: true })).env?.[name], '-1', 'also for what `ray job submit` starts')
})

test('if a program dies with its sandbox, the end of the sandbox is reported first, as the reason', async (t) => {
  const logDir = await mkdtemp(join(tmpdir(), 'swarm-lease-unit-'))
  t.teardown(() => rm(logDir, { recursive: true }))
  const killed = Promise.withResolvers<{ code: null; signal: NodeJS.Signals; oomKilled: boolean }>()
  const child = (): SandboxProcess => ({ pid: 1, stdin: new PassThrough(), exited: killed.promise, kill: () => {} })
  const privileged = {
    level: 'full',
    createSandbox: async () => {
      await writeFile(join(logDir, 'ray.log'), 'x\n'.repeat(50_000))
      return child()
    },
    exec: async () => child(),
    destroy: async () => {}
  } as unknown as Privileged
  const events: string[] = []
  const onEvent = ({ type }: { type: string }): void => void events.push(type)
  const host = { privileged, environment: ENVIRONMENT, lastStartWorked: false }
  const ray = new RayLease(host, 'a/1', onEvent)
  const place = { name: 'a', limits: leaseLimits(1000, 1), gpus: [], gpuCount: 0, workDir: '/', logDir }
  await ray.prepare(place)
  const logFile = join(logDir, 'program.log')
  await writeFile(logFile, '')
  const options = { argv: ['python'], env: {}, headAddress: '100.64.255.1', logFile, metadata: {} }
  const driver = await ray.startDriver(options)
  killed.resolve({ code: null, signal: 'SIGKILL', oomKilled: false })
  await driver.exited
  t.deepEqual(events, ['died'])
  await ray.stop()
})

test('a host remembers whether Ray started the last time; a job without Ray and a stop change nothing', async (t) => {
  const logDir = await mkdtemp(join(tmpdir(), 'swarm-lease-unit-'))
  t.teardown(() => rm(logDir, { recursive: true }))
  const exited = new Promise<never>(() => {})
  const privileged = {
    level: 'full',
    createSandbox: async () => {
      await writeFile(join(logDir, 'ray.log'), '')
      return { pid: 1, stdin: new PassThrough(), exited, kill: () => {} }
    },
    destroy: async () => {}
  } as unknown as Privileged
  const host = { privileged, environment: ENVIRONMENT, lastStartWorked: false }
  const place = { name: 'a', limits: leaseLimits(1000, 1), gpus: [], gpuCount: 0, workDir: '/', logDir }
  /** Starts Ray, whose launcher writes `output`. Without any, the lease is stopped. */
  const afterStart = async (output: string, withoutRay = false): Promise<boolean> => {
    const ray = new RayLease(host, 'a/1', () => {})
    await ray.prepare({ ...place, withoutRay })
    const started = ray.startHead({ token: 'ab', headAddress: '100.64.255.1', provider: 'p' })
    started.catch(() => {})
    if (output === '') await ray.stop()
    else await appendFile(join(logDir, 'ray.log'), output)
    await started.catch(() => {})
    await ray.stop()
    return host.lastStartWorked
  }
  const up = 'Ray runtime started.\n'
  const died = 'swarm-launcher {"event": "died", "process": "raylet"}\n'
  t.false(host.lastStartWorked)
  t.false(await afterStart(up, true))
  t.true(await afterStart(up))
  t.true(await afterStart(''))
  t.false(await afterStart(died))
  t.false(await afterStart(''))
})

test('a Ray on demand has no launcher until it is asked for, and then a timeout of its own', async (t) => {
  const logDir = await mkdtemp(join(tmpdir(), 'swarm-lease-unit-'))
  t.teardown(() => rm(logDir, { recursive: true }))
  const program = (): SandboxProcess => ({ pid: 1, stdin: new PassThrough(), exited: new Promise(() => {}), kill() {} })
  let launchers = 0
  const privileged = {
    level: 'full',
    createSandbox: async () => {
      await writeFile(join(logDir, 'ray.log'), 'swarm-launcher {"event": "open"}\n')
      return program()
    },
    exec: async () => {
      launchers++
      return program()
    },
    destroy: async () => {}
  } as unknown as Privileged
  const ray = new RayLease({ privileged, environment: ENVIRONMENT, lastStartWorked: false }, 'a/1', () => {})
  const place = { name: 'a', limits: leaseLimits(1000, 1), gpus: [], gpuCount: 0, workDir: '/', logDir }
  await ray.prepare({ ...place, mayBeOnDemand: true })
  await ray.startHead({ token: 'ab', headAddress: '100.64.255.1', provider: 'p', onDemand: true, timeoutMs: 10 })
  t.is(launchers, 0)
  const timedOut = { message: /^Ray did not start within/ }
  await Promise.all([t.throwsAsync(ray.demand(), timedOut), t.throwsAsync(ray.demand(), timedOut)])
  t.is(launchers, 1)
  await ray.stop()
})
