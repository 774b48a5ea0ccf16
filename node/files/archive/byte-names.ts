/**
 * Linux file names are bytes, and need not be UTF-8. This module represents them as strings: each invalid byte becomes
 * a code unit from U+DC80 to U+DCFF, like Python's `surrogateescape`. No valid name contains these, so `bytesOf` always
 * restores the original bytes.
 */
import { isUtf8 } from 'node:buffer'
import { crc32 } from 'node:zlib'
import { MAX_NAME_BYTES } from './limits.ts'

const SURROGATE_BASE = 0xdc00
const MAX_CHARACTER_BYTES = 4

/** Decodes a file name from its bytes. */
export function nameOf(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString('utf8')
  let name = ''
  for (let offset = 0; offset < bytes.length; ) {
    const length = characterBytes(bytes, offset)
    name +=
      length === 0
        ? String.fromCharCode(SURROGATE_BASE + (bytes[offset] ?? 0))
        : bytes.toString('utf8', offset, offset + length)
    offset += Math.max(1, length)
  }
  return name
}

/** Length of the UTF-8 character at an offset, or 0 if there is none. */
function characterBytes(bytes: Buffer, offset: number): number {
  for (let length = 1; length <= MAX_CHARACTER_BYTES && offset + length <= bytes.length; length++)
    if (isUtf8(bytes.subarray(offset, offset + length))) return length
  return 0
}

/** The bytes of a name or path, for the functions of `node:fs`. */
export function bytesOf(name: string): Buffer {
  if (name.isWellFormed()) return Buffer.from(name)
  return Buffer.concat(
    Array.from(name, (character) => (isEscape(character) ? escapedByte(character) : Buffer.from(character)))
  )
}

/** Joins a local directory and a name, in a form that `node:fs` accepts. */
export function pathIn(folder: string, name: string): string | Buffer {
  const path = name === '' ? folder : `${folder}/${name}`
  return path.isWellFormed() ? path : bytesOf(path)
}

/** Escapes a name for printing on one line: `Mu\xf1oz.txt`. */
export function shownName(name: string): string {
  return Array.from(name, (character) => {
    if (isEscape(character)) return hex(escapedByte(character)[0] ?? 0)
    const code = character.codePointAt(0) ?? 0
    return code < 0x20 || code === 0x7f ? hex(code) : character
  }).join('')
}

/** Percent-encodes every unusual character of a path: `Mu%F1oz.txt`. */
export function percentEncodePath(path: string): string {
  return path.split('/').map(percentEncodeName).join('/')
}

function percentEncodeName(name: string): string {
  const bytes = bytesOf(name)
  const plain = Array.from(bytes, (byte) => {
    const character = String.fromCharCode(byte)
    return /[A-Za-z0-9._ +=@~-]/.test(character) ? character : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`
  }).join('')
  // Encoding can exceed the file system's name limit. The checksum distinguishes truncated names with the same prefix.
  return plain.length <= MAX_NAME_BYTES ? plain : `${plain.slice(0, 200)}~${crc32(bytes).toString(16)}`
}

function isEscape(character: string): boolean {
  return /^[\udc80-\udcff]$/.test(character)
}

function escapedByte(character: string): Buffer {
  return Buffer.of(character.charCodeAt(0) - SURROGATE_BASE)
}

function hex(code: number): string {
  return code === 0x0a ? '\\n' : `\\x${code.toString(16).padStart(2, '0')}`
}
