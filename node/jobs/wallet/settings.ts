/** Checks the settings of a wallet. */
import type { Address } from '../../../protocol/messages/payment.ts'
import { TEST_CURRENCY } from '../../../protocol/payment/money.ts'
import { CHAIN_NAMES, chainNamed } from '../../core/chain/chains.ts'
import { parseAddress } from '../../core/chain/index.ts'
import { omitUndefined } from '../../core/given.ts'
import { refused } from './errors.ts'
import type { Settings } from './files.ts'
import type { WalletSetup } from './schema.ts'

const LOOPBACK = /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/

/**
 * Merges new settings with the saved ones, and validates them. Nothing carries over to another chain, where even the
 * payout address can belong to somebody else.
 * @throws WalletError
 */
export function settingsOf(setup: WalletSetup, previous: Settings | undefined, walletAddress: Address): Settings {
  const chain = chainNamed(setup.chain ?? previous?.chain ?? '')
  if (chain === undefined) throw refused(`name the chain with --chain: ${CHAIN_NAMES.join(', ')}`)
  const inherited = previous?.chain === chain.name ? previous : undefined
  const { rpc = inherited?.rpc ?? '', payout = inherited?.payout, realMoney = inherited?.realMoney ?? false } = setup
  const isReal = chain.currency !== TEST_CURRENCY
  if (isReal && !realMoney)
    throw refused(`${chain.name} moves real money, and payments are public and final: add --real-money to allow that`)
  const url = URL.parse(rpc)
  if (url === null || !['http:', 'https:'].includes(url.protocol))
    throw refused(`name an RPC endpoint of ${chain.name} with --rpc https://…`)
  if (isReal && url.protocol === 'http:' && !LOOPBACK.test(url.hostname))
    throw refused('over http, others on the network could fake deposits: name an https endpoint with --rpc')
  if (payout !== undefined) parseExternalAddress(payout, walletAddress)
  return { chain: chain.name, rpc, realMoney: isReal, ...omitUndefined({ payout }) }
}

/**
 * Parses an address, which must not be the wallet's own. The error does not quote the text, which may be a key that was
 * pasted by mistake.
 * @throws WalletError
 */
export function parseExternalAddress(text: string, walletAddress: Address): Address {
  const address = parseAddress(text)
  if (address === undefined)
    throw refused('that address is not valid: copy it from your wallet app, with its upper- and lowercase letters')
  if (address === walletAddress)
    throw refused("that is this node's own address: name one whose key is not on this machine")
  return address
}
