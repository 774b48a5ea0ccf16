/** Checks the settings of a wallet. */
import type { Address } from '../../../protocol/messages/payment.ts'
import { TEST_CURRENCY } from '../../../protocol/payment/money.ts'
import { CHAIN_NAMES, chainNamed } from '../../core/chain/chains.ts'
import { parseAddress } from '../../core/chain/index.ts'
import { given } from '../../core/given.ts'
import { refused } from './errors.ts'
import type { Settings } from './files.ts'
import type { WalletSetup } from './schema.ts'

const LOOPBACK = /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/

/** Nothing carries over to another chain: even a payout address can belong to somebody else there. @throws WalletError */
export function settingsOf(asked: WalletSetup, before: Settings | undefined, own: Address): Settings {
  const chain = chainNamed(asked.chain ?? before?.chain ?? '')
  if (chain === undefined) throw refused(`name the chain with --chain: ${CHAIN_NAMES.join(', ')}`)
  const kept = before?.chain === chain.name ? before : undefined
  const { rpc = kept?.rpc ?? '', payout = kept?.payout, realMoney = kept?.realMoney ?? false } = asked
  const isReal = chain.currency !== TEST_CURRENCY
  if (isReal && !realMoney)
    throw refused(`${chain.name} moves real money, and payments are public and final: add --real-money to allow that`)
  const url = URL.parse(rpc)
  if (url === null || !['http:', 'https:'].includes(url.protocol))
    throw refused(`name an RPC endpoint of ${chain.name} with --rpc https://…`)
  if (isReal && url.protocol === 'http:' && !LOOPBACK.test(url.hostname))
    throw refused('over http, others on the network could fake deposits: name an https endpoint with --rpc')
  if (payout !== undefined) otherAddress(payout, own)
  return { chain: chain.name, rpc, realMoney: isReal, ...given({ payout }) }
}

/** The error does not quote the text, which may be a key that was pasted by mistake. @throws WalletError */
export function otherAddress(text: string, own: Address): Address {
  const address = parseAddress(text)
  if (address === undefined)
    throw refused('that address is not valid: copy it from your wallet app, with its upper- and lowercase letters')
  if (address === own) throw refused("that is this node's own address: name one whose key is not on this machine")
  return address
}
