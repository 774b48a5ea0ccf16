/** Requests a status report from another machine. */
import * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { type SentReport, SentReportSchema } from '../machine-schema.ts'
import { askPeer } from '../peer-requests/request.ts'
import { REPORT_KEY } from './reporter.ts'

const TIMEOUT_MS = 8_000
const MAX_REPORT_CHARS = 512 * 1024

/** `none`: the machine sends this node no valid report. `busy`: a retry may succeed. */
export type ReportResponse = SentReport | 'none' | 'busy' | 'offline'

export async function requestMachineReport(
  client: Pick<TransferClient, 'service'>,
  peer: PeerId,
  signal: AbortSignal
): Promise<ReportResponse> {
  try {
    return await askPeer(client, {
      peer,
      key: REPORT_KEY,
      schema: SentReportSchema,
      maxChars: MAX_REPORT_CHARS,
      timeoutMs: TIMEOUT_MS,
      signal
    })
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof z.ZodError) return 'none'
    const code = error instanceof TransferError ? error.code : undefined
    if (code === TransferErrorCode.busy) return 'busy'
    return code === TransferErrorCode.refused ? 'none' : 'offline'
  }
}
