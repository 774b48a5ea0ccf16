/** Tells a file that the node cannot use from a good one, and from settings that a person has mistyped. */
import { createPrivateKey, createPublicKey } from 'node:crypto'
import { Stored } from './secrets-file.ts'
import { fieldsIn, valueIn } from '../text/json.ts'
import { decodeText } from './text-file.ts'

/** Judges the bytes of a file. `copy` is its last good copy, if there is one. */
export type DamageTest = (bytes: Buffer, copy?: Buffer) => boolean

/** How JSON in UTF-16 begins, in hex: with a byte-order mark, or with a brace. It is full of NUL bytes. */
const UTF16 = ['fffe', 'feff', '7b00', '007b']
/** The beginning of an object as Swarm writes it, cut off within a line. */
const CUT_OFF = /^\{\n {2}"[^}]*[^}\n]$/

/** PKCS #8 header of an Ed25519 seed (RFC 8410). */
export const PKCS8_HEADER = Buffer.from('302e020100300506032b657004220420', 'hex')

function isUtf16(bytes: Buffer): boolean {
  return UTF16.includes(bytes.toString('hex', 0, 2)) && !bytes.includes(Buffer.alloc(4))
}

export function isJson(bytes: Buffer): boolean {
  return valueIn(new TextDecoder().decode(bytes)) !== undefined
}

/** For an object that has to have these lists. */
export function lacksLists(...names: string[]): DamageTest {
  return (bytes) => {
    const fields = fieldsIn(new TextDecoder().decode(bytes))
    return names.some((name) => !Array.isArray(fields?.[name]))
  }
}

/** Undefined if the node cannot read them. */
function countSecrets(bytes: Buffer): number | undefined {
  try {
    return Object.keys(Stored.parse(JSON.parse(decodeText(bytes, '')))).length
  } catch {
    return undefined
  }
}

/** Swarm writes the copy with the file, so something else has emptied a file whose copy has secrets. */
export const isDamagedSecrets: DamageTest = (bytes, copy) => {
  const count = countSecrets(bytes)
  return count === undefined || (count === 0 && copy !== undefined && countSecrets(copy) !== 0)
}

/** For JSON that people edit. A typo is no damage: its author wants to correct it, and not to lose the edit. */
export const isDamagedSettings: DamageTest = (bytes, copy) => {
  if (isUtf16(bytes) || isJson(bytes)) return false
  const text = bytes.toString('utf8')
  if (text.trim() === '' || bytes.includes(0)) return true
  return copy === undefined ? CUT_OFF.test(text) : copy.subarray(0, bytes.length).equals(bytes)
}

/** A good key is libp2p's protobuf form of an Ed25519 seed and of the public key that follows from it. */
export const isDamagedKey: DamageTest = (bytes) => {
  const seed = bytes.subarray(4, 36)
  if (seed.length < 32) return true
  const key = createPrivateKey({ key: Buffer.concat([PKCS8_HEADER, seed]), format: 'der', type: 'pkcs8' })
  const publicHex = createPublicKey(key).export({ format: 'der', type: 'spki' }).subarray(-32).toString('hex')
  const pair = seed.toString('hex') + publicHex
  // Older versions of libp2p wrote the public key twice.
  return ![`08011240${pair}`, `08011260${pair}${publicHex}`].includes(bytes.toString('hex'))
}
