/**
 * Lets a requester benchmark this machine. Multiplies matrices on all units concurrently, each in a sandbox like a
 * job's. The requester chooses the input, measures the time and spot-checks the product.
 */
import { open } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import type { Duplex } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { UnitId } from '../../../protocol/messages/messages.ts'
import type { GpuDevice, SandboxProcess } from '../../machine/privileged/verbs.ts'
import { type GpuSandboxes, unitsScriptArgs, withSandbox } from './sandbox.ts'

/** A unit to benchmark. Without a device, it is the CPU. */
export interface MeasuredUnit {
  unit: UnitId
  device?: GpuDevice
}

/** Limits how long a requester can keep the units busy. */
const SESSION_TIMEOUT_MS = 20_000
/** How often to poll for a program's output. */
const POLL_MS = 3

/**
 * Serves one requester until it disconnects or times out. Sends each request line to all units, and returns their
 * responses as one line with a JSON array.
 */
export async function serveMeter(units: readonly MeasuredUnit[], connection: Duplex, run: RunProgram): Promise<void> {
  const timeout = AbortSignal.timeout(SESSION_TIMEOUT_MS)
  timeout.addEventListener('abort', () => connection.destroy())
  connection.on('error', () => {})
  const ready = units.map(() => Promise.withResolvers<BenchmarkProcess>())
  const done = Promise.withResolvers<void>()
  const running = units.map(async (unit, unitIndex) => {
    try {
      await run(unit, unitIndex, async (program) => {
        ready[unitIndex]?.resolve(program)
        await done.promise
      })
    } catch (error) {
      ready[unitIndex]?.reject(error)
    }
  })
  try {
    const programs = await Promise.all(ready.map(async ({ promise }) => await promise))
    const collectResponses = async (): Promise<string> =>
      `[${(await Promise.all(programs.map(async (program) => await program.answer(timeout)))).join()}]\n`
    connection.write(await collectResponses())
    const lines = createInterface({ input: connection })
    connection.once('close', () => lines.close())
    if (connection.destroyed) return
    for await (const line of lines) {
      for (const program of programs) program.say(line)
      connection.write(await collectResponses())
    }
  } finally {
    done.resolve()
    connection.destroy()
    await Promise.all(running)
  }
}

/** A running `units.py` process for one unit. */
export interface BenchmarkProcess {
  /** Writes a line to stdin. */
  say: (line: string) => void
  /** Reads the next line of output. */
  answer: (signal: AbortSignal) => Promise<string>
}

/**
 * Starts the program on a unit, and stops it when `use` finishes. `unitIndex` is the unit's index among the benchmarked
 * units.
 */
export type RunProgram = (
  unit: MeasuredUnit,
  unitIndex: number,
  use: (program: BenchmarkProcess) => Promise<void>
) => Promise<void>

/** The Python arguments that start the benchmark. */
export function meterArguments({ device }: MeasuredUnit, unitIndex: number): string[] {
  return unitsScriptArgs('measure', device?.uuid ?? 'cpu', String(unitIndex))
}

/** Runs the benchmark program in a sandbox. */
export const runInSandbox =
  (sandboxes: GpuSandboxes): RunProgram =>
  async (unit, unitIndex, use) => {
    const gpus = unit.device === undefined ? [] : [unit.device]
    await withSandbox(
      sandboxes,
      gpus,
      meterArguments(unit, unitIndex),
      async ({ program, logFile }) => await withProgramIo(program, logFile, use)
    )
  }

/** Wraps a process as a `BenchmarkProcess` that writes to its stdin and reads from its log file. */
export async function withProgramIo(
  program: Pick<SandboxProcess, 'stdin' | 'exited'>,
  logFile: string,
  use: (program: BenchmarkProcess) => Promise<void>
): Promise<void> {
  await using log = await open(logFile)
  let text = ''
  const hasEnded = program.exited.then(() => true)
  const readLine = async (signal: AbortSignal): Promise<string> => {
    for (let hasExited = false; ; ) {
      const end = text.indexOf('\n')
      if (end >= 0) {
        const line = text.slice(0, end)
        text = text.slice(end + 1)
        return line
      }
      const { bytesRead, buffer } = await log.read({ buffer: Buffer.alloc(65_536) })
      text += buffer.toString('latin1', 0, bytesRead)
      if (bytesRead > 0) continue
      if (hasExited) throw new Error(`the benchmark program exited: ${text.slice(-200)}`)
      hasExited = await Promise.race([hasEnded, delay(POLL_MS, false, { signal })])
    }
  }
  program.stdin.on('error', () => {})
  await use({ say: (line) => void program.stdin.write(`${line}\n`), answer: readLine })
}
