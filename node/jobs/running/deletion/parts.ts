import { TransferError, TransferErrorCode } from '../../../files/transfer/errors.ts'
import type { Exchange } from '../assembly/exchange.ts'
import type { Foundation } from '../assembly/foundation.ts'
import type { RunningProtocol } from '../assembly/interpreter.ts'
import type { Records } from '../assembly/records.ts'
import type { Hosting } from '../host/hosting.ts'

export type DeletionParts = Foundation & Records & Exchange & RunningProtocol & { hosting: Hosting }

/** The `busy` error that tells the requester to retry. */
export function deletionPendingError(reason: string): TransferError {
  return new TransferError(TransferErrorCode.busy, `the job is not deleted yet: ${reason}`)
}
