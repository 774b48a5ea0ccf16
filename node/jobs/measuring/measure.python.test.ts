import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, openSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { duplexPair, type Duplex } from 'node:stream'
import test, { type ExecutionContext } from 'ava'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import { NO_REQUIREMENTS, type UnitOffer } from '../../../protocol/messages/messages.ts'
import { findEnvironment } from '../../lease/environment/environment.ts'
import { meterArguments, type RunProgram, serveMeter, withProgramIo } from '../../lease/gpus/meter.ts'
import { measure, WrongProductError } from './measure.ts'
import { MeasuredProviders } from './measured-providers.ts'

const PYTHON = (await findEnvironment())?.python ?? 'python3'
const hasNumpy =
  (await once(spawn(PYTHON, ['-c', 'import numpy'], { stdio: 'ignore' }), 'exit').catch(() => [1]))[0] === 0
const withNumpy = hasNumpy ? test : test.skip

/** Runs the programs without sandboxes. @param change what a provider makes of their answers */
function provider(t: ExecutionContext, units: number, change = (line: string): string => line): Duplex {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-measure-'))
  const run: RunProgram = async (unit, place, use) => {
    const logFile = join(dir, String(place))
    const program = spawn(PYTHON, meterArguments(unit, place), { stdio: ['pipe', openSync(logFile, 'w'), 'ignore'] })
    const exited = once(program, 'exit')
    try {
      await withProgramIo({ stdin: program.stdin, exited } as never, logFile, async ({ say, answer }) => {
        await use({ say, answer: async (signal) => change(await answer(signal)) })
      })
    } finally {
      program.kill('SIGKILL')
      await exited
    }
  }
  const [near, far] = duplexPair()
  const served = serveMeter(
    Array.from({ length: units }, (_, at) => ({ unit: `cpu:${at}` })),
    far,
    run
  )
  t.teardown(async () => {
    near.destroy()
    await served
    rmSync(dir, { recursive: true })
  })
  return near
}

withNumpy(
  '[needs numpy] all units multiply at the same time, and a random row of each is computed again',
  async (t) => {
    const { units, teraflops } = await measure(provider(t, 2))
    t.is(units, 2)
    t.is(teraflops.length, 3)
    t.true(teraflops.every((value) => value > 0))
  }
)

withNumpy(
  '[needs numpy] a provider that gives a wrong product, or one that was computed after the time was taken, is found out',
  async (t) => {
    const wrongRow = (line: string): string => line.replace(/"row": "..../, '"row": "AAAA')
    await t.throwsAsync(measure(provider(t, 1, wrongRow)), { instanceOf: WrongProductError })
    const early = (line: string): string => line.replace(/"[0-9a-f]{64}"/g, `"${'00'.repeat(32)}"`)
    await t.throwsAsync(measure(provider(t, 1, early)), { instanceOf: WrongProductError })
  }
)

withNumpy(
  '[needs numpy] a stranger is measured once before the first job there, and a processor does not pass for an H100',
  async (t) => {
    const dir = mkdtempSync(join(tmpdir(), 'swarm-measured-'))
    t.teardown(() => rmSync(dir, { recursive: true }))
    const file = join(dir, 'file')
    const emitted: SwarmEvent[] = []
    let connections = 0
    const found = { peer: 'p1', advert: { units: [{ unit: 'GPU-1', model: 'h100' } as UnitOffer] } }
    const gpus = { models: ['h100'], minMemoryGb: 0, maxMemoryGb: 0, count: 1 }
    const withGpu = { ...NO_REQUIREMENTS, gpus }
    const options = {
      file,
      limitMs: 300_000,
      now: () => 1_000,
      emit: (event: SwarmEvent) => void emitted.push(event),
      connect: async () => {
        connections += 1
        return provider(t, 1)
      },
      find: async () => [found],
      areStrangers: true
    }
    const known = new MeasuredProviders(options)
    await new MeasuredProviders({ ...options, areStrangers: false }).beforeJob(withGpu)
    await known.beforeJob({ ...withGpu, gpus: undefined })
    t.is(connections, 0, 'friends are not measured, and nobody for a job without GPUs')
    await known.beforeJob(withGpu)
    await new MeasuredProviders(options).beforeJob(withGpu)
    t.is(connections, 1)
    t.like(emitted, [{ event: 'provider:measured', peer: 'p1' }])
    t.true(['slow', 'busy'].includes(known.of('p1')?.verdict ?? ''), 'a processor is no H100')
    t.deepEqual(known.benchmarks, { p1: 'failed' })

    const units = [{ unit: 'GPU-1', model: 'unlisted' } as UnitOffer]
    const { signal } = new AbortController()
    await Promise.all([known.beforePayment('p2', units, signal), known.beforePayment('p2', units, signal)])
    t.is(connections, 2, 'two jobs share one benchmark')
    t.like(new MeasuredProviders(options).benchmarks, { p2: { count: 1 } })
  }
)
