/** All that needs the Ethereum library. Import it dynamically, so that nodes without a wallet never load that. */
export type { SearchCursor } from './channel-finder.ts'
export { ChainClient, type ChainClientOptions } from './client.ts'
export { addressOf, checksummed, newKey, parseAddress } from './keys.ts'
export { isAnonymous, isSameChannel, voucherSigner } from './signatures.ts'
export type { Sent } from './transactions.ts'
