/** The ciphers for Noise's `crypto` option. They save about a third of the CPU time of a bulk transfer. */
import { createSecretKey, type KeyObject } from 'node:crypto'
import type { NoiseInit } from '@libp2p/noise'
import { defaultCrypto, nodeCrypto } from '@libp2p/noise/crypto'

type NoiseCrypto = NonNullable<NoiseInit['crypto']>

/** Below this size, libp2p's cipher is faster than Node's. Its own threshold of 1200 bytes assumes raw keys. */
const LARGE_BYTES = 500

/** Cached by identity: a connection passes the same key array for every message. */
const keyObjects = new WeakMap<Uint8Array, KeyObject>()

/** The cast is safe: `nodeCrypto` passes the key to Node.js, which accepts a `KeyObject` too. */
function keyObjectOf(key: Uint8Array): Uint8Array {
  const keyObject = keyObjects.get(key) ?? createSecretKey(key)
  keyObjects.set(key, keyObject)
  return keyObject as unknown as Uint8Array
}

/**
 * ChaCha20-Poly1305 with `KeyObject` keys. Given a raw key, Node.js 24 throws and catches two errors in every
 * `createCipheriv`, which cost a busy sender a fifth of its CPU time.
 */
export const noiseCrypto: NoiseCrypto = {
  ...defaultCrypto,
  chaCha20Poly1305Encrypt: (plain, nonce, ad, key) =>
    plain.byteLength < LARGE_BYTES
      ? defaultCrypto.chaCha20Poly1305Encrypt(plain, nonce, ad, key)
      : nodeCrypto.chaCha20Poly1305Encrypt(plain, nonce, ad, keyObjectOf(key)),
  chaCha20Poly1305Decrypt: (sealed, nonce, ad, key, destination) =>
    sealed.byteLength < LARGE_BYTES
      ? defaultCrypto.chaCha20Poly1305Decrypt(sealed, nonce, ad, key, destination)
      : nodeCrypto.chaCha20Poly1305Decrypt(sealed, nonce, ad, keyObjectOf(key))
}
