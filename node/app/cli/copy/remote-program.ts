/** Runs a program in a job over an attach socket, with its stdin and stdout as a stream. */
import { Duplex } from 'node:stream'
import { frame, FrameReader, ReceivedFrameType, SentFrameType } from '../../../files/transfer/shell-frames.ts'
import { CliError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'

/** How much of the end of stderr is kept: enough for a failed program's error message. */
const MAX_STDERR_CHARS = 4096

export interface RemoteProgram {
  /** Stdin and stdout. Ending the writable side closes stdin. */
  pipes: Duplex
  /** Resolves with stderr when the program exits with 0. Rejects if it fails or the connection is lost. */
  ended: Promise<string>
}

export function runRemotely(socket: Duplex, argv: readonly string[]): RemoteProgram {
  const { promise: ended, resolve, reject } = Promise.withResolvers<string>()
  ended.catch(() => {})
  let stderrTail = ''
  const pipes = new Duplex({
    read: () => void socket.resume(),
    write(chunk: Buffer, _encoding, done) {
      socket.write(frame(SentFrameType.input, chunk), done)
    },
    final(done) {
      socket.write(frame(SentFrameType.inputEnd), done)
    },
    destroy(error, done) {
      socket.destroy()
      done(error)
    }
  })
  pipes.on('error', () => {})
  const onDisconnect = (): void => {
    reject(
      new CliError(ExitCode.lost, 'ERR_COPY', 'the connection to the job was lost', 'try again: nothing was changed')
    )
    if (!pipes.readableEnded) pipes.push(null)
  }
  const reader = new FrameReader((frameType, content) => {
    if (frameType === ReceivedFrameType.output && !pipes.push(content)) socket.pause()
    if (frameType === ReceivedFrameType.errors) stderrTail = (stderrTail + content.toString()).slice(-MAX_STDERR_CHARS)
    if (frameType !== ReceivedFrameType.exit) return
    const reason = stderrTail.split('\n').map(plain).join('\n').trim()
    if (content.toString() === '0') resolve(reason)
    else reject(new CliError(ExitCode.badResult, 'ERR_COPY', reason === '' ? 'the copy failed in the job' : reason))
    pipes.push(null)
  })
  socket.on('data', (bytes: Buffer) => reader.push(bytes))
  for (const event of ['end', 'close', 'error'] as const) socket.on(event, onDisconnect)
  socket.write(frame(SentFrameType.start, JSON.stringify({ argv, variables: {} })))
  return { pipes, ended }
}
