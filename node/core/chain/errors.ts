/** Errors from reading a chain or sending a transaction. */
import { errorsNamed } from '../../../protocol/errors.ts'

export const ChainErrorCode = {
  unreachable: 'ERR_CHAIN_UNREACHABLE',
  /** The endpoint serves another chain, or one without the contracts. */
  wrongChain: 'ERR_CHAIN_WRONG',
  refused: 'ERR_CHAIN_REFUSED',
  noGas: 'ERR_CHAIN_NO_GAS',
  noTokens: 'ERR_CHAIN_NO_TOKENS',
  feeTooHigh: 'ERR_CHAIN_FEE',
  /** A transaction was sent, and may still take effect. */
  pending: 'ERR_CHAIN_PENDING'
} as const
export type ChainErrorCode = (typeof ChainErrorCode)[keyof typeof ChainErrorCode]

/** The message names only the host of the RPC endpoint, since the rest of its URL often holds an API key. */
export class ChainError extends errorsNamed<ChainErrorCode>('ChainError') {}

const TRANSIENT: readonly ChainErrorCode[] = [
  ChainErrorCode.unreachable,
  ChainErrorCode.feeTooHigh,
  ChainErrorCode.pending
]

export function isRefusal(error: unknown): boolean {
  return error instanceof ChainError && error.code === ChainErrorCode.refused
}

/** Whether the same request may succeed later, without any help from the user. */
export function isTransient(error: unknown): boolean {
  return error instanceof ChainError && TRANSIENT.includes(error.code)
}
