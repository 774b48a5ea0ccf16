/** Ethereum keys and addresses. */
import { addr } from 'micro-eth-signer'
import type { Address } from '../../../protocol/messages/payment.ts'
import { CHAINS, COLLECTOR, SETTLEMENT } from './chains.ts'

/** Returns a random private key: `0x` and 64 hex digits. */
export function newKey(): string {
  return addr.random().privateKey
}

/** Throws if the key is invalid. */
export function addressOf(key: string): Address {
  return addr.fromPrivateKey(key).toLowerCase()
}

/** The EIP-55 mixed-case form, for users to copy. */
export function checksummed(address: Address): string {
  return addr.addChecksum(address)
}

/**
 * Returns undefined if the address lacks a valid checksum, which catches typos. Also rejects the zero address and the
 * known contracts, where funds would be lost.
 */
export function parseAddress(text: string): Address | undefined {
  if (!/^0x[\da-fA-F]{40}$/.test(text)) return undefined
  const address = text.toLowerCase()
  const contracts = [SETTLEMENT, COLLECTOR, ...Object.values(CHAINS).map(({ token }) => token.address)]
  return checksummed(address) === text && BigInt(address) !== 0n && !contracts.includes(address) ? address : undefined
}
