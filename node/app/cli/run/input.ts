/** Sends the standard input of `swarm run` to the node that manages the job. See `files/transfer/job-input.ts`. */
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { createReadStream, fstatSync, openSync, statSync } from 'node:fs'
import { addAbortSignal } from 'node:stream'
import { text } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { isatty, ReadStream } from 'node:tty'
import { INPUT_CHUNK_BYTES, InputAnswer, type InputKind, KEPT_INPUT_BYTES } from '../../../files/transfer/job-input.ts'
import { frame, SentFrameType } from '../../../files/transfer/shell-frames.ts'
import { readText } from '../../../machine/privileged/host/read.ts'
import { UsageError } from '../../command/errors.ts'
import { attach } from '../../http/attach-client.ts'
import { isInBackground } from '../../terminal/question.ts'

export interface Input {
  kind: InputKind
  /** Set for a file that is sent at once, from this offset. */
  start?: number
}

/**
 * Reads nothing, since stdin may belong to a loop around the command. Undefined if the program gets /dev/null.
 * @param isExpected whether a program that reads stdin fails unless that is a file or a pipe
 * @throws UsageError
 */
export function findInput(isDetached: boolean, isExpected = false): Input | undefined {
  const input = inputOfCommand(isDetached)
  return isExpected && (input === undefined || input.kind === 'terminal') ? { kind: 'unread' } : input
}

function inputOfCommand(isDetached: boolean): Input | undefined {
  // As under `nohup`, a command that does not stay in the foreground leaves the terminal alone.
  if (isatty(0)) return isDetached || isInBackground() ? undefined : { kind: 'terminal' }
  const stats = fstatSync(0)
  if (stats.isCharacterDevice() && stats.rdev === statSync('/dev/null').rdev) return undefined
  const start = stats.isFile() ? offsetOfStdin() : undefined
  // A file that has been read from belongs to a loop around the command, or to a script.
  if (start === 0 && stats.size > 0 && stats.size <= KEPT_INPUT_BYTES) return { kind: 'file', start }
  if (!isDetached) return { kind: 'stream' }
  if (start === undefined) return { kind: 'unread' }
  if (stats.size - start <= KEPT_INPUT_BYTES) return start < stats.size ? { kind: 'stream', start } : undefined
  throw new UsageError(
    'with --detach, the file on standard input can have at most 1 GiB',
    'pass it with --data, or leave out --detach'
  )
}

/** Node.js has no `lseek`. macOS has no /proc, but has Perl. */
function offsetOfStdin(): number | undefined {
  const askPerl = (): string =>
    String(
      spawnSync('perl', ['-e', 'print "pos: ", sysseek(STDIN, 0, 1)'], { stdio: [0, 'pipe'], timeout: 5000 }).stdout
    )
  const [, offset] = /^pos:\s+(\d+)/.exec(readText('/proc/self/fdinfo/0') || askPerl()) ?? []
  return offset === undefined ? undefined : Number(offset)
}

/** Resolves with whether the node has stored the whole file. The file's offset stays where it is. */
export async function sendFile(apiSocket: string, job: string, start: number): Promise<boolean> {
  try {
    const { socket } = await attach(apiSocket, job, { program: 'stdin' })
    socket.write(frame(SentFrameType.start))
    const file = createReadStream('', { fd: 0, start, autoClose: false, highWaterMark: INPUT_CHUNK_BYTES })
    const [answers] = await Promise.all([text(socket), pipeline(framesOf(file), socket, { end: false })])
    return answers.includes(InputAnswer.stored)
  } catch {
    return false
  }
}

/** Reads stdin from the moment when the program does. If this fails, the provider reports that the input was cut. */
export function streamInput(apiSocket: string, job: string, kind: InputKind): Disposable {
  const stopped = new AbortController()
  const { signal } = stopped
  const stream = async (): Promise<void> => {
    const { socket } = await attach(apiSocket, job, { program: 'stdin' })
    addAbortSignal(signal, socket).on('error', () => {})
    await once(socket, 'data')
    if (kind === 'terminal' && isInBackground()) return void socket.destroy()
    // Ctrl+D must not end `process.stdin`, which later questions need.
    const source = kind === 'terminal' ? new ReadStream(openSync('/dev/fd/0', 'r')) : process.stdin
    await pipeline(framesOf(addAbortSignal(signal, source)), socket, { end: false })
  }
  stream().catch(() => stopped.abort())
  return { [Symbol.dispose]: () => stopped.abort() }
}

async function* framesOf(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  for await (const bytes of source) yield frame(SentFrameType.input, bytes)
  yield frame(SentFrameType.inputEnd)
}
