/**
 * libp2p's encrypted connections, without an error for each message. By itself Noise looks for the next message after every one,
 * and learns from an error that none has come yet. Making that error with its stack took longer than decrypting a short message.
 */
import { noise, type NoiseInit } from '@libp2p/noise'
import { createSecretKey, type KeyObject } from 'node:crypto'
import { defaultCrypto, nodeCrypto } from '@libp2p/noise/crypto'

type CreateNoise = ReturnType<typeof noise>

/** Stands for a length that has not arrived yet. It is more than the decoder has, so that it waits. */
const NOT_HERE_YET = 0xffff

/** What Noise keeps to itself: the decoder of its messages, each of which begins with its length in two bytes. */
interface InnerConnection {
  decoder: { lengthDecoder: (bytes: { length: number; getUint16: (at: number) => number }) => number }
}

export function quickNoise(init: NoiseInit): CreateNoise {
  const create = noise(init)
  return (components) => {
    const encrypter = create(components)
    const { secureInbound, secureOutbound } = encrypter
    encrypter.secureInbound = async (...how) => quick(await secureInbound.apply(encrypter, how))
    encrypter.secureOutbound = async (...how) => quick(await secureOutbound.apply(encrypter, how))
    return encrypter
  }
}

function quick<Secured extends { connection: object }>(secured: Secured): Secured {
  const { decoder } = secured.connection as InnerConnection
  decoder.lengthDecoder = (bytes) => (bytes.length < 2 ? NOT_HERE_YET : bytes.getUint16(0))
  return secured
}

type NoiseCrypto = NonNullable<NonNullable<Parameters<typeof noise>[0]>['crypto']>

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
