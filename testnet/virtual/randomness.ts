/**
 * Replaces a whole process's randomness with a seeded stream: `Math.random`, `node:crypto` and WebCrypto. Only the
 * ephemeral connection keys (X25519) stay random. They change the ciphertext, but not its length or order.
 */
import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import { Purpose, Stream } from '../sim/math/random.ts'

/** The WebCrypto methods, which run on other threads. */
const SUBTLE_METHODS = [
  ...(['decrypt', 'deriveBits', 'deriveKey', 'digest', 'encrypt', 'exportKey', 'generateKey'] as const),
  ...(['importKey', 'sign', 'unwrapKey', 'verify', 'wrapKey'] as const)
]

let pendingCalls = 0

/** Number of unfinished WebCrypto calls. Virtual time must not move while there are any. */
export function pendingCryptoCalls(): number {
  return pendingCalls
}

/** Permanently replaces all sources of randomness. Call it in a dedicated process, before importing anything else. */
export function seedRandomness(seed: number): void {
  const stream = new Stream(seed, Purpose.protocol)
  Math.random = () => stream.uint32() / 4_294_967_296
  const fill = <T extends NodeJS.ArrayBufferView>(view: T): T => {
    const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength)
    for (let at = 0; at < bytes.length; at++) bytes[at] = stream.uint32() & 0xff
    return view
  }
  const randomUUID = (): string => {
    const hex = Buffer.from(fill(new Uint8Array(16))).toString('hex')
    return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-8${hex.slice(17, 20)}-${hex.slice(20)}`
  }
  const seeded = {
    randomBytes: (size: number) => fill(Buffer.alloc(size)),
    randomFillSync: fill,
    randomUUID,
    randomInt: (a: number, b?: number) => (b === undefined ? stream.below(a) : a + stream.below(b - a))
  }
  Object.assign(crypto, seeded)
  // `getRandomValues` of node:crypto calls this one.
  Object.defineProperty(globalThis.crypto, 'getRandomValues', { value: fill, configurable: true })
  Object.defineProperty(globalThis.crypto, 'randomUUID', { value: randomUUID, configurable: true })
  syncBuiltinESMExports()
  trackPendingSubtleCalls()
}

function trackPendingSubtleCalls(): void {
  const subtle = globalThis.crypto.subtle as unknown as Record<string, (...args: unknown[]) => Promise<unknown>>
  for (const name of SUBTLE_METHODS) {
    const call = (subtle[name] as (...args: unknown[]) => Promise<unknown>).bind(subtle)
    const counted = async (...args: unknown[]): Promise<unknown> => {
      pendingCalls++
      try {
        return await call(...args)
      } finally {
        pendingCalls--
      }
    }
    Object.defineProperty(subtle, name, { value: counted, configurable: true })
  }
}
