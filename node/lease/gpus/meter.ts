/**
 * Lets a requester measure this machine: multiplies matrices on all of its units at the same time, each in a sandbox like
 * that of a job. The requester says what is to be multiplied, takes the time, and checks a part of the product.
 */
import { open } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import type { Duplex } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { UnitId } from '../../../protocol/messages/messages.ts'
import type { GpuDevice, SandboxProcess } from '../../machine/privileged/verbs.ts'
import { type GpuSandboxes, unitProgram, withSandbox } from './sandbox.ts'

/** A unit that is measured. Without a device it is the processor. */
export interface MeasuredUnit {
  unit: UnitId
  device?: GpuDevice
}

/** Nobody can keep the units busy for longer. */
const LIMIT_MS = 20_000
/** How often it is looked whether a program has answered. */
const POLL_MS = 3

/** Serves one requester, until it has gone or its time is over. Each line of its goes to all units, and their answers come as one line. */
export async function serveMeter(units: readonly MeasuredUnit[], connection: Duplex, run: RunProgram): Promise<void> {
  const late = AbortSignal.timeout(LIMIT_MS)
  late.addEventListener('abort', () => connection.destroy())
  connection.on('error', () => {})
  const ready = units.map(() => Promise.withResolvers<Program>())
  const done = Promise.withResolvers<void>()
  const running = units.map(async (unit, at) => {
    try {
      await run(unit, at, async (program) => {
        ready[at]?.resolve(program)
        await done.promise
      })
    } catch (error) {
      ready[at]?.reject(error)
    }
  })
  try {
    const programs = await Promise.all(ready.map(async ({ promise }) => await promise))
    const answers = async (): Promise<string> =>
      `[${(await Promise.all(programs.map(async (program) => await program.answer(late)))).join()}]\n`
    connection.write(await answers())
    const lines = createInterface({ input: connection })
    connection.once('close', () => lines.close())
    if (connection.destroyed) return
    for await (const line of lines) {
      for (const program of programs) program.say(line)
      connection.write(await answers())
    }
  } finally {
    done.resolve()
    connection.destroy()
    await Promise.all(running)
  }
}

/** `units.py` on one unit. */
export interface Program {
  say: (line: string) => void
  /** The next line that it prints. */
  answer: (signal: AbortSignal) => Promise<string>
}

/** Starts the program on a unit, and ends it when `use` has ended. `place` is the unit's number among those that are measured. */
export type RunProgram = (unit: MeasuredUnit, place: number, use: (program: Program) => Promise<void>) => Promise<void>

/** The arguments of Python. */
export function meterArguments({ device }: MeasuredUnit, place: number): string[] {
  return unitProgram('measure', device?.uuid ?? 'cpu', String(place))
}

/** Runs it in a sandbox. */
export const runInSandbox =
  (sandboxes: GpuSandboxes): RunProgram =>
  async (unit, place, use) => {
    const gpus = unit.device === undefined ? [] : [unit.device]
    await withSandbox(
      sandboxes,
      gpus,
      meterArguments(unit, place),
      async ({ program, logFile }) => await talkTo(program, logFile, use)
    )
  }

/** Talks to a program over its stdin and the file that it prints to. */
export async function talkTo(
  program: Pick<SandboxProcess, 'stdin' | 'exited'>,
  logFile: string,
  use: (program: Program) => Promise<void>
): Promise<void> {
  await using log = await open(logFile)
  let text = ''
  const hasEnded = program.exited.then(() => true)
  const answer = async (signal: AbortSignal): Promise<string> => {
    for (let isOver = false; ; ) {
      const end = text.indexOf('\n')
      if (end >= 0) {
        const line = text.slice(0, end)
        text = text.slice(end + 1)
        return line
      }
      const { bytesRead, buffer } = await log.read({ buffer: Buffer.alloc(65_536) })
      text += buffer.toString('latin1', 0, bytesRead)
      if (bytesRead > 0) continue
      if (isOver) throw new Error(`the benchmark program exited: ${text.slice(-200)}`)
      isOver = await Promise.race([hasEnded, delay(POLL_MS, false, { signal })])
    }
  }
  program.stdin.on('error', () => {})
  await use({ say: (line) => void program.stdin.write(`${line}\n`), answer })
}
