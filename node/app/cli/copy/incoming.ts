/** Receives what a job sends as one stream. After a lost connection it goes on where it was. */
import { CliError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import type { RemoteProgram } from './remote-program.ts'

const MAX_HEAD_BYTES = 1024
/** Lost connections in a row without a byte between them, after which a copy ends. */
const MAX_TRIES = 3

/** Starts the program that sends. Its arguments say where to go on, if they are given. */
export type StartSending = (...position: string[]) => Promise<RemoteProgram>

/** The line of JSON before the stream. */
interface Head {
  /** How much comes altogether. */
  bytes: number
  /** The file in the job by which another program can go on. Older versions of Swarm have none. */
  index?: string
}

export class Incoming {
  readonly total: number
  /** What the programs in the job have said on standard error, line by line. */
  readonly notes: string[] = []
  #start: StartSending
  #program: RemoteProgram
  #index: string | undefined
  #rest: Buffer

  private constructor(start: StartSending, program: RemoteProgram, head: Head, rest: Buffer) {
    this.total = head.bytes
    this.#start = start
    this.#program = program
    this.#index = head.index
    this.#rest = rest
  }

  static async open(start: StartSending): Promise<Incoming> {
    const program = await start()
    const { head, rest } = await readHead(program)
    return new Incoming(start, program, head, rest)
  }

  /** The job may need long until it sends again, so the connection can be lost meanwhile too. */
  async #goOn(index: string, received: number): Promise<void> {
    for (let tries = 1; ; tries++) {
      try {
        this.#program = await this.#start(index, String(received))
        const { head, rest } = await readHead(this.#program)
        this.#index = head.index
        this.#rest = rest
        return
      } catch (error) {
        if (!isLost(error) || tries === MAX_TRIES) throw error
      }
    }
  }

  /** All bytes in order. Throws the reason if some are missing at the end. */
  async *bytes(): AsyncGenerator<Buffer> {
    let received = 0
    let lostAt = -1
    for (;;) {
      received += this.#rest.length
      yield this.#rest
      for await (const piece of this.#program.pipes.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
        received += piece.length
        yield piece
      }
      try {
        this.notes.push(...(await this.#program.ended).split('\n').filter((line) => line !== ''))
        return
      } catch (error) {
        // If nothing came since the last loss, another try would end the same way.
        if (this.#index === undefined || !isLost(error) || received === lostAt) throw error
        lostAt = received
        await this.#goOn(this.#index, received)
      }
    }
  }
}

/** Whether a copy failed because of its connection. */
export function isLost(error: unknown): boolean {
  return error instanceof CliError && error.exitCode === ExitCode.lost
}

async function readHead({ pipes, ended }: RemoteProgram): Promise<{ head: Head; rest: Buffer }> {
  let read: Buffer = Buffer.alloc(0)
  for await (const piece of pipes.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    read = Buffer.concat([read, piece])
    const end = read.indexOf('\n')
    if (end >= 0) return { head: JSON.parse(read.toString('utf8', 0, end)) as Head, rest: read.subarray(end + 1) }
    if (read.length > MAX_HEAD_BYTES) break
  }
  await ended
  throw new CliError(ExitCode.badResult, 'ERR_COPY', 'the job sent invalid copy data')
}
