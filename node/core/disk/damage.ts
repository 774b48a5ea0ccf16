/** Tells what a power cut or a failing disk leaves of a file from what a person has mistyped in it. */
import { valueIn } from '../text/json.ts'

/** Judges the bytes of a file. `copy` is its last good copy, if there is one. */
export type DamageTest = (bytes: Buffer, copy?: Buffer) => boolean

/** How JSON in UTF-16 begins, in hex: with a byte-order mark, or with a brace. It is full of NUL bytes. */
const UTF16 = ['fffe', 'feff', '7b00', '007b']
/** The beginning of an object as Swarm writes it, cut off within a line. */
const CUT_OFF = /^\{\n {2}"[^}]*[^}\n]$/

/** Libp2p's protobuf form of an Ed25519 key has at least so many bytes. */
const KEY_BYTES = 68

function isUtf16(bytes: Buffer): boolean {
  return UTF16.includes(bytes.toString('hex', 0, 2)) && !bytes.includes(Buffer.alloc(4))
}

export function isJson(bytes: Buffer): boolean {
  return valueIn(new TextDecoder().decode(bytes)) !== undefined
}

/** For JSON that only Swarm writes. */
export const isDamagedJson: DamageTest = (bytes) => !isUtf16(bytes) && !isJson(bytes)

/** For JSON that people edit. A typo is no damage: its author wants to correct it, and not to lose the edit. */
export const isDamagedSettings: DamageTest = (bytes, copy) => {
  if (!isDamagedJson(bytes)) return false
  const text = bytes.toString('utf8')
  if (text.trim() === '' || bytes.includes(0)) return true
  return copy === undefined ? CUT_OFF.test(text) : copy.subarray(0, bytes.length).equals(bytes)
}

export const isDamagedKey: DamageTest = (bytes) => bytes.length < KEY_BYTES || bytes.includes(Buffer.alloc(8))
