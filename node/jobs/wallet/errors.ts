/** Wallet errors. Each message includes the next step. */
import { errorsNamed } from '../../../protocol/errors.ts'

export class WalletError extends errorsNamed<'ERR_WALLET_REFUSED' | 'ERR_WALLET_DAMAGED'>('WalletError') {}

export function refused(message: string): WalletError {
  return new WalletError('ERR_WALLET_REFUSED', message)
}

export const WALLET_SETUP_COMMAND = 'swarm wallet setup --chain NAME --rpc URL'
