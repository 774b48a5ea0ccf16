/**
 * Generates WireGuard keys with node:crypto. The keys that `wg genkey` and `wg pubkey` print are the `d` and `x` of an
 * X25519 JWK.
 */
import { generateKeyPairSync } from 'node:crypto'

/** A job's key pair, 32 bytes each. The private key is only in memory and in the device. */
export interface WireguardKeys {
  privateKey: Uint8Array
  publicKey: Uint8Array
}

/** Generates a key pair, which takes 0.2 ms. Each member has one per job, so deleting the device revokes the key. */
export function generateWireguardKeys(): WireguardKeys {
  const { d, x } = generateKeyPairSync('x25519').privateKey.export({ format: 'jwk' })
  if (d === undefined || x === undefined) throw new Error('this Node has no X25519: use the pinned version')
  return { privateKey: decodeBase64Url(d), publicKey: decodeBase64Url(x) }
}

function decodeBase64Url(text: string): Uint8Array {
  return Uint8Array.from(Buffer.from(text, 'base64url'))
}
