/** Asks other machines for their reports, and notes which of them answer. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { Queue } from '../../core/turns.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { readOneLine } from '../people/one-line.ts'
import { REPORT_KEY } from './reporter.ts'
import { type Report, ReportSchema } from '../machine-schema.ts'

const ANSWER_MS = 8_000
const MAX_REPORT_CHARS = 512 * 1024
/** A dial to an offline machine lasts until its timeout. More of them at once would delay the dials of jobs. */
const MAX_DIALS = 4
/** A machine that answers with one of these is online. Releases up to 0.5.0 refuse. */
const ANSWER_CODES: readonly string[] = [
  TransferErrorCode.refused,
  TransferErrorCode.badRequest,
  TransferErrorCode.busy
]

export interface Answer {
  isOnline: boolean
  /** Absent if the machine has refused, or sent something else. */
  report?: Report | undefined
}

export class ReportRequests {
  readonly #client: Pick<TransferClient, 'service'>
  readonly #closing: AbortSignal
  readonly #dials = Array.from({ length: MAX_DIALS }, () => new Queue())
  #dialled = 0

  constructor(client: Pick<TransferClient, 'service'>, closing: AbortSignal) {
    this.#client = client
    this.#closing = closing
  }

  async ask(peer: PeerId, isLikelyOnline: boolean): Promise<Answer> {
    if (isLikelyOnline) return await this.#request(peer)
    const queue = this.#dials[this.#dialled++ % MAX_DIALS] as Queue
    return await queue.run(async () => await this.#request(peer))
  }

  async #request(peer: PeerId): Promise<Answer> {
    const signal = AbortSignal.any([this.#closing, AbortSignal.timeout(ANSWER_MS)])
    try {
      signal.throwIfAborted()
      const connection = await this.#client.service(peer, REPORT_KEY, signal)
      connection.on('error', () => {}).setEncoding('utf8')
      const line = await readOneLine(connection, signal, MAX_REPORT_CHARS).finally(() => connection.destroy())
      return { isOnline: true, report: ReportSchema.safeParse(line).data }
    } catch (error) {
      const hasAnswered =
        error instanceof TransferError ? ANSWER_CODES.includes(error.code) : error instanceof SyntaxError
      return { isOnline: hasAnswered }
    }
  }
}
