/**
 * Everything that depends on the Ethereum library. Import this module dynamically, so that nodes without a wallet never
 * load the library.
 */
export type { SearchCursor } from './channel-finder.ts'
export { ChainClient, type ChainClientOptions } from './client.ts'
export { addressOf, checksummed, newKey, parseAddress } from './keys.ts'
export { isAnonymous, isSameChannel, voucherSigner } from './signatures.ts'
export type { Sent } from './transactions.ts'
