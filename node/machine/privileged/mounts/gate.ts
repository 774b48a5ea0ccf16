/**
 * Lets programs in a sandbox open a file of a data set only once it is complete, so that all names can be there from the
 * start. `gate.py` does it, since Node cannot make these system calls, and says how.
 */
import { fileURLToPath } from 'node:url'
import { matching, pattern } from '../arguments/schema.ts'
import { PrivilegedError } from '../error.ts'
import { Helper, helperProblem } from '../host/helper.ts'
import type { ProcessId } from '../host/process-table.ts'

const PROGRAM: [string, ...string[]] = ['python3', '-I', '-S', fileURLToPath(new URL('./gate.py', import.meta.url))]

const parsePath = pattern('an absolute path in one line', /^\/[^\r\n]*$/)
const parseList = matching<Iterable<unknown>>('a list', (value) => value instanceof Object && Symbol.iterator in value)

/** What a gate tells its owner. */
export interface GateEvents {
  /** A program has begun to wait for this file. */
  onWanted: (path: string) => void
  /** Called once if one of the gate's processes has died. Files that are held cannot be opened in the sandbox any more. */
  onBroken: () => void
}

/** Holds programs of one sandbox when they open certain files. It ends with the sandbox, at the latest. */
export interface FileGate {
  /**
   * From now on, programs wait when they open one of these files, by whatever name. Paths are those of the host, and
   * absolute. Resolves once it holds.
   */
  hold(paths: Iterable<string>): Promise<void>
  /** A file is complete: whoever waits for it goes on. */
  release(path: string): void
  /** Fails everything that waits with EIO, and what comes later for files that are held. */
  refuse(): void
  /** All files are complete. */
  open(): void
}

/**
 * Makes the gate of a sandbox. Rejects with `gate-failed` if the kernel refuses, and as `init` does.
 * @param init the sandbox's first process, once there is one
 * @param locate returns an allowed path without its links, since `gate.py` follows none
 */
export async function makeGate(
  init: Promise<ProcessId>,
  { onWanted, onBroken }: GateEvents,
  locate: (path: string) => string
): Promise<FileGate> {
  /** The caller's names of files, where they differ from the real ones. */
  const names = new Map<string, string>()
  const realOf = (given: unknown): string => {
    const path = parsePath(given, 'a file of a gate')
    const real = locate(path)
    if (real !== path) names.set(real, path)
    return real
  }
  const broken = Promise.withResolvers<void>()
  const helper = new Helper(PROGRAM, (line) => {
    if (line === 'broken') broken.resolve()
    else if (line.startsWith('/')) onWanted(names.get(line) ?? line)
    else return false
    return true
  })
  const ask = async (request: string): Promise<void> => {
    const problem = (await helper.ask(request)) ?? 'its program has ended'
    if (problem !== '') throw new PrivilegedError('gate-failed', `programs cannot wait for files: ${problem}`)
  }
  try {
    const { pid, startTime } = await init
    await ask(`${pid} ${startTime}`)
  } catch (error) {
    await helper.close()
    throw error
  }
  void helper.ended.then((isOrderly) => isOrderly || broken.resolve())
  void broken.promise.then(onBroken)
  return {
    hold: async (paths) =>
      await ask(
        [...Array.from(parseList(paths, 'the argument of hold'), (path) => `+${realOf(path)}`), 'ready?'].join('\n')
      ),
    release: (path) => helper.tell(`-${realOf(path)}`),
    refuse: () => helper.tell('refuse'),
    open: () => helper.tell('open')
  }
}

/** Why programs cannot wait for files on this host, or undefined if they can. */
export async function gateProblem(): Promise<string | undefined> {
  return await helperProblem([...PROGRAM, 'probe'])
}
