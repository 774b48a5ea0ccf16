/** Requests a status report from another machine. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { type SentReport, SentReportSchema } from '../machine-schema.ts'
import { readOneLine } from '../one-line.ts'
import { REPORT_KEY } from './reporter.ts'

const TIMEOUT_MS = 8_000
const MAX_REPORT_CHARS = 512 * 1024

/** `none`: the machine sends this node no valid report, as with releases up to 0.5.0. `busy`: a retry may succeed. */
export type ReportResponse = SentReport | 'none' | 'busy' | 'offline'

export async function requestMachineReport(
  client: Pick<TransferClient, 'service'>,
  peer: PeerId,
  stop: AbortSignal
): Promise<ReportResponse> {
  const signal = AbortSignal.any([stop, AbortSignal.timeout(TIMEOUT_MS)])
  try {
    signal.throwIfAborted()
    const connection = await client.service(peer, REPORT_KEY, signal)
    connection.on('error', () => {}).setEncoding('utf8')
    const line = await readOneLine(connection, signal, MAX_REPORT_CHARS).finally(() => connection.destroy())
    return SentReportSchema.safeParse(line).data ?? 'none'
  } catch (error) {
    if (error instanceof SyntaxError) return 'none'
    const code = error instanceof TransferError ? error.code : undefined
    if (code === TransferErrorCode.busy) return 'busy'
    return code === TransferErrorCode.refused || code === TransferErrorCode.badRequest ? 'none' : 'offline'
  }
}
