import { errorsNamed } from '../../../protocol/errors.ts'

/** Codes of `TransferError`. A server responds with one of the first six; the client detects the others. */
export const TransferErrorCode = {
  /** The peer is not authorized, or the resource does not exist. Unauthorized peers cannot tell which. */
  refused: 'refused',
  badRequest: 'bad-request',
  busy: 'busy',
  gone: 'gone',
  failed: 'failed',
  /** The provider's owner does not allow attaching to running jobs. */
  noAttach: 'no-attach',
  /** The bytes do not match their digest. */
  digest: 'digest',
  tooLarge: 'too-large',
  /** The stream ended too early. */
  cut: 'cut',
  /** This node's own disk is full. */
  diskFull: 'disk-full',
  unreachable: 'unreachable'
} as const
export type TransferErrorCode = (typeof TransferErrorCode)[keyof typeof TransferErrorCode]

/** A failed transfer. The message names the requested resource and the peer. */
export class TransferError extends errorsNamed<TransferErrorCode>('TransferError') {}

/** Whether a retry may succeed: the peer was unavailable or busy, or the user may free some disk space. */
export function isTransient(error: unknown): boolean {
  const codes: TransferErrorCode[] = ['gone', 'busy', 'cut', 'disk-full', 'unreachable']
  return error instanceof TransferError && codes.includes(error.code)
}
