/**
 * A file gate blocks a sandbox's programs from opening a dataset file until it is complete, so that all file names can
 * exist from the start. `gate.py` implements it, since Node cannot make these system calls, and explains how.
 */
import { fileURLToPath } from 'node:url'
import { matching, pattern } from '../arguments/schema.ts'
import { PrivilegedError } from '../error.ts'
import { Helper, helperProblem } from '../host/helper.ts'
import type { ProcessId } from '../host/process-table.ts'

const GATE_COMMAND: [string, ...string[]] = [
  'python3',
  '-I',
  '-S',
  fileURLToPath(new URL('./gate.py', import.meta.url))
]

const parsePath = pattern('an absolute path in one line', /^\/[^\r\n]*$/)
const parseList = matching<Iterable<unknown>>('a list', (value) => value instanceof Object && Symbol.iterator in value)

/** A gate's callbacks. */
export interface GateEvents {
  /** A program has begun to wait for this file. */
  onWanted: (path: string) => void
  /** Called once if one of the gate's processes has died. Held files can then no longer be opened in the sandbox. */
  onBroken: () => void
}

/** Blocks the programs of one sandbox when they open certain files. It ends with the sandbox, at the latest. */
export interface FileGate {
  /**
   * From now on, programs block when they open one of these files, by any name. Takes absolute host paths. Resolves
   * once this is in effect.
   */
  hold(paths: Iterable<string>): Promise<void>
  /** Marks a file as complete, and unblocks the programs that wait for it. */
  release(path: string): void
  /** Fails all pending and future opens of held files with EIO. */
  refuse(): void
  /** Marks all files as complete. */
  open(): void
}

/**
 * Creates the gate of a sandbox. Rejects with `gate-failed` if the kernel refuses, or with the error of `init`.
 * @param init the sandbox's first process, once there is one
 * @param locate checks that a path is allowed and resolves its symlinks, since `gate.py` follows none
 */
export async function makeGate(
  init: Promise<ProcessId>,
  { onWanted, onBroken }: GateEvents,
  locate: (path: string) => string
): Promise<FileGate> {
  /** The caller's paths, keyed by real path, where the two differ. */
  const callerPaths = new Map<string, string>()
  const resolvePath = (value: unknown): string => {
    const path = parsePath(value, 'a file of a gate')
    const real = locate(path)
    if (real !== path) callerPaths.set(real, path)
    return real
  }
  const broken = Promise.withResolvers<void>()
  const helper = new Helper(GATE_COMMAND, (line) => {
    if (line === 'broken') broken.resolve()
    else if (line.startsWith('/')) onWanted(callerPaths.get(line) ?? line)
    else return false
    return true
  })
  const send = async (request: string): Promise<void> => {
    const problem = (await helper.ask(request)) ?? 'its program has ended'
    if (problem !== '') throw new PrivilegedError('gate-failed', `programs cannot wait for files: ${problem}`)
  }
  try {
    const { pid, startTime } = await init
    await send(`${pid} ${startTime}`)
  } catch (error) {
    await helper.close()
    throw error
  }
  void helper.ended.then((isCleanExit) => isCleanExit || broken.resolve())
  void broken.promise.then(onBroken)
  return {
    hold: async (paths) =>
      await send(
        [...Array.from(parseList(paths, 'the argument of hold'), (path) => `+${resolvePath(path)}`), 'ready?'].join(
          '\n'
        )
      ),
    release: (path) => helper.tell(`-${resolvePath(path)}`),
    refuse: () => helper.tell('refuse'),
    open: () => helper.tell('open')
  }
}

/** Why programs cannot wait for files on this host, or undefined if they can. */
export async function gateProblem(): Promise<string | undefined> {
  return await helperProblem([...GATE_COMMAND, 'probe'])
}
