/** The ciphers for Noise's `crypto` option. They save about a third of the CPU time of a bulk transfer. */
import { createSecretKey, type KeyObject } from 'node:crypto'
import type { NoiseInit } from '@libp2p/noise'
import { defaultCrypto, nodeCrypto } from '@libp2p/noise/crypto'

type NoiseCrypto = NonNullable<NoiseInit['crypto']>

/**
 * For smaller messages libp2p has code that is faster than Node's. By itself it uses that for up to 1200 bytes, which is right
 * for keys in bytes.
 */
const LARGE_BYTES = 500

/** A connection uses the same array for all its messages. */
const objects = new WeakMap<Uint8Array, KeyObject>()

/** `nodeCrypto` hands the key on to Node, which takes both kinds. */
function objectOf(key: Uint8Array): Uint8Array {
  const known = objects.get(key) ?? createSecretKey(key)
  objects.set(key, known)
  return known as unknown as Uint8Array
}

/**
 * The encryption with keys as Node's `KeyObject`. With a key in bytes, Node 24 throws and catches two errors inside each
 * `createCipheriv`, which took a fifth of the time of a node that sends much.
 */
export const noiseCrypto: NoiseCrypto = {
  ...defaultCrypto,
  chaCha20Poly1305Encrypt: (plain, nonce, ad, key) =>
    plain.byteLength < LARGE_BYTES
      ? defaultCrypto.chaCha20Poly1305Encrypt(plain, nonce, ad, key)
      : nodeCrypto.chaCha20Poly1305Encrypt(plain, nonce, ad, objectOf(key)),
  chaCha20Poly1305Decrypt: (sealed, nonce, ad, key, into) =>
    sealed.byteLength < LARGE_BYTES
      ? defaultCrypto.chaCha20Poly1305Decrypt(sealed, nonce, ad, key, into)
      : nodeCrypto.chaCha20Poly1305Decrypt(sealed, nonce, ad, objectOf(key))
}
