import { randomBytes } from 'node:crypto'
import { defaultCrypto } from '@libp2p/noise/crypto'
import test from 'ava'
import { noiseCrypto } from './noise-crypto.ts'

const key = randomBytes(32)
const nonce = randomBytes(12)
const data = randomBytes(16)

test('small and large messages are encrypted as libp2p does it, and can be read again', (t) => {
  for (const bytes of [0, 499, 500, 1200, 65_519]) {
    const plain = randomBytes(bytes)
    const sealed = Buffer.from(noiseCrypto.chaCha20Poly1305Encrypt(plain, nonce, data, key).subarray())
    t.deepEqual(sealed, Buffer.from(defaultCrypto.chaCha20Poly1305Encrypt(plain, nonce, data, key).subarray()))
    t.deepEqual(Buffer.from(noiseCrypto.chaCha20Poly1305Decrypt(sealed, nonce, data, key).subarray()), plain)
  }
})

test('a message that was changed, or that has another key, is refused', (t) => {
  const sealed = Buffer.from(noiseCrypto.chaCha20Poly1305Encrypt(randomBytes(5000), nonce, data, key).subarray())
  t.throws(() => noiseCrypto.chaCha20Poly1305Decrypt(sealed, nonce, data, randomBytes(32)))
  sealed[100] = (sealed[100] ?? 0) ^ 1
  t.throws(() => noiseCrypto.chaCha20Poly1305Decrypt(sealed, nonce, data, key))
})
