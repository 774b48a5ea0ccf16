/** Receives a download from a job as one byte stream, resuming after a lost connection. */
import { CliError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import type { RemoteProgram } from './remote-program.ts'

const MAX_HEADER_BYTES = 1024
/** The copy fails after this many consecutive lost connections with no data in between. */
const MAX_TRIES = 3

/** Starts the program in the job that sends the files. To resume, pass the index file and the byte offset. */
export type StartSending = (...position: string[]) => Promise<RemoteProgram>

/** The JSON line that precedes the stream. */
interface StreamHeader {
  /** The stream's total size. */
  bytes: number
  /** A file in the job that lets a new sender resume the stream. */
  index: string
}

export class ResumableDownload {
  readonly total: number
  /** The senders' stderr lines. */
  readonly notes: string[] = []
  #start: StartSending
  #program: RemoteProgram
  #index: string
  #bytesAfterHeader: Buffer

  private constructor(start: StartSending, program: RemoteProgram, head: StreamHeader, rest: Buffer) {
    this.total = head.bytes
    this.#start = start
    this.#program = program
    this.#index = head.index
    this.#bytesAfterHeader = rest
  }

  static async open(start: StartSending): Promise<ResumableDownload> {
    const program = await start()
    const { head, rest } = await readHeader(program)
    return new ResumableDownload(start, program, head, rest)
  }

  /**
   * Restarts the sender at an offset. That can take a while, so it retries if the connection is lost again meanwhile.
   */
  async #resume(received: number): Promise<void> {
    for (let tries = 1; ; tries++) {
      try {
        this.#program = await this.#start(this.#index, String(received))
        const { head, rest } = await readHeader(this.#program)
        this.#index = head.index
        this.#bytesAfterHeader = rest
        return
      } catch (error) {
        if (!isCopyConnectionLost(error) || tries === MAX_TRIES) throw error
      }
    }
  }

  /** Yields all bytes in order. Throws if the stream ends incomplete. */
  async *bytes(): AsyncGenerator<Buffer> {
    let received = 0
    let lastLossOffset = -1
    for (;;) {
      received += this.#bytesAfterHeader.length
      yield this.#bytesAfterHeader
      for await (const chunk of this.#program.pipes.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
        received += chunk.length
        yield chunk
      }
      try {
        this.notes.push(...(await this.#program.ended).split('\n').filter((line) => line !== ''))
        return
      } catch (error) {
        // If nothing has arrived since the last disconnect, another retry would fail the same way.
        if (!isCopyConnectionLost(error) || received === lastLossOffset) throw error
        lastLossOffset = received
        await this.#resume(received)
      }
    }
  }
}

/** Whether a copy failed because the connection was lost. */
export function isCopyConnectionLost(error: unknown): boolean {
  return error instanceof CliError && error.exitCode === ExitCode.lost
}

async function readHeader({ pipes, ended }: RemoteProgram): Promise<{ head: StreamHeader; rest: Buffer }> {
  let buffered: Buffer = Buffer.alloc(0)
  for await (const chunk of pipes.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    buffered = Buffer.concat([buffered, chunk])
    const end = buffered.indexOf('\n')
    if (end >= 0)
      return { head: JSON.parse(buffered.toString('utf8', 0, end)) as StreamHeader, rest: buffered.subarray(end + 1) }
    if (buffered.length > MAX_HEADER_BYTES) break
  }
  await ended
  throw new CliError(ExitCode.badResult, 'ERR_COPY', 'the job sent invalid copy data')
}
