/** Gives the program the requester's standard input. Nothing is requested until the program waits for it. */
import type { Writable } from 'node:stream'
import { pause } from '../../core/waiting.ts'
import { type InputKind, InputTag } from '../../files/transfer/job-input.ts'
import { SandboxPaths } from '../sandbox/spec.ts'

/** The pause between two checks grows with the time that the program has not read. */
const POLL = { leastMs: 100, share: 0.2, mostMs: 1000 }
const RETRY_MS = 1000

const TERMINAL_PROMPT = 'the program reads your terminal; end the input with Ctrl+D'
const TERMINAL_CLOSED = 'the terminal is no longer attached'
const UNREAD =
  'it read standard input, and --detach sends no pipe, nor is an earlier job’s input repeated; redirect a file, or use `swarm run … < /dev/null` if it needs no input'
const CUT =
  'its standard input was cut, because `swarm run` had ended, or the job restarted after more than 1 GiB; redirect a file and use --detach, or pass it with --data'

/** Stores all of the input first, so that the program can measure it, seek in it and open it again. */
export function withInputFile(argv: readonly string[], root: string): string[] {
  return [
    '/bin/sh',
    '-c',
    'command -p cat > "$0" && exec "$@" < "$0"',
    `${root}${SandboxPaths.ray}/.swarm-stdin`,
    ...argv
  ]
}

export interface InputOptions {
  kind: InputKind
  pipe: Writable
  /** Whether a process of the program waits for data from `pipe`. */
  isAwaited: () => Promise<boolean>
  /** See `JobInput.read`. */
  read: (offset: number) => AsyncIterable<Buffer>
  say: (text: string) => Promise<void>
  /** Called before the program gets an end of input that is not the real one. The text follows "but". */
  onMissing: (problem: string) => Promise<void>
  /** Aborts when the program has ended. */
  signal: AbortSignal
}

/** Rejects if the program ends before its input does. */
export async function feedInput(options: InputOptions): Promise<void> {
  const { kind, pipe, say, onMissing } = options
  if (kind !== 'file') await untilAwaited(options)
  if (kind === 'terminal') await say(TERMINAL_PROMPT)
  if (kind === 'unread') await onMissing(UNREAD)
  else if (!(await copy(options))) {
    // A program that needs no more than it has got is not affected.
    await untilAwaited(options)
    // A local program also gets the end of its input when its terminal is closed.
    await (kind === 'terminal' ? say(TERMINAL_CLOSED) : onMissing(CUT))
  }
  pipe.end()
}

async function untilAwaited({ isAwaited, signal }: InputOptions): Promise<void> {
  const startMs = performance.now()
  for (;;) {
    const pauseMs = Math.min(Math.max(POLL.leastMs, (performance.now() - startMs) * POLL.share), POLL.mostMs)
    await pause(pauseMs, signal)
    if (await isAwaited().catch(() => false)) return
  }
}

/** False if the input was cut. While the requester is unreachable, the program waits, as for a slow pipe. */
async function copy({ pipe, read, signal }: InputOptions): Promise<boolean> {
  for (let offset = 0; ; await pause(RETRY_MS, signal)) {
    try {
      for await (const chunk of read(offset)) {
        if (chunk[0] === InputTag.end) return true
        const error = await new Promise((resolve) => pipe.write(chunk.subarray(1), resolve))
        // The program has closed its end.
        if (error) return true
        offset += chunk.length - 1
      }
      return false
    } catch {
      // The next connection resumes at the offset.
    }
  }
}
