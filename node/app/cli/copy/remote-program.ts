/** Runs a program in a job over an attachment, with its input and output as streams. */
import { Duplex } from 'node:stream'
import { frame, FrameReader, Received, Sent } from '../../../files/transfer/shell-frames.ts'
import { CliError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'

/** Enough for the last words of a program that failed. */
const MAX_ERRORS_CHARACTERS = 4096

export interface RemoteProgram {
  /** Standard input and output. Ending the first half ends the input. */
  pipes: Duplex
  /** Resolves with its standard error once it has ended with 0. Rejects if it failed or the connection was lost. */
  ended: Promise<string>
}

export function runRemotely(socket: Duplex, argv: readonly string[]): RemoteProgram {
  const { promise: ended, resolve, reject } = Promise.withResolvers<string>()
  ended.catch(() => {})
  let errors = ''
  const pipes = new Duplex({
    read: () => void socket.resume(),
    write(chunk: Buffer, _encoding, done) {
      socket.write(frame(Sent.input, chunk), done)
    },
    final(done) {
      socket.write(frame(Sent.inputEnd), done)
    },
    destroy(error, done) {
      socket.destroy()
      done(error)
    }
  })
  pipes.on('error', () => {})
  const lose = (): void => {
    reject(
      new CliError(ExitCode.lost, 'ERR_COPY', 'the connection to the job was lost', 'try again: nothing was changed')
    )
    if (!pipes.readableEnded) pipes.push(null)
  }
  const reader = new FrameReader((letter, content) => {
    if (letter === Received.output && !pipes.push(content)) socket.pause()
    if (letter === Received.errors) errors = (errors + content.toString()).slice(-MAX_ERRORS_CHARACTERS)
    if (letter !== Received.exit) return
    const reason = errors.split('\n').map(plain).join('\n').trim()
    if (content.toString() === '0') resolve(reason)
    else reject(new CliError(ExitCode.badResult, 'ERR_COPY', reason === '' ? 'the copy failed in the job' : reason))
    pipes.push(null)
  })
  socket.on('data', (bytes: Buffer) => reader.push(bytes))
  for (const event of ['end', 'close', 'error'] as const) socket.on(event, lose)
  socket.write(frame(Sent.start, JSON.stringify({ argv, variables: {} })))
  return { pipes, ended }
}
