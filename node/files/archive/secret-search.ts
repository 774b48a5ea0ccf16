/** Searches a file's bytes for the secrets of `token-formats.ts`, while something else reads them anyway. */
import { hash } from 'node:crypto'
import { join } from 'node:path'
import { inflateSync } from 'node:zlib'
import { ANY_FORMAT, type Token, type TokenFormat, tokensIn } from '../../core/text/token-formats.ts'
import { isKeyContent } from './node-folder.ts'
import type { Repository } from './upload-root.ts'

/** What a file contains. It never has the secrets themselves. */
export interface Secrets {
  formats: TokenFormat[]
  /** The SHA-256 of all of them. */
  digest: string
}

export interface Finding extends Secrets {
  /** An absolute path. */
  file: string
}

/** Changes with the table, so that stored results of a search expire. */
export const SEARCH_VERSION: string = hash('sha256', ANY_FORMAT.source).slice(0, 8)

/** A secret that lies across two chunks is found if it is shorter. */
const OVERLAP_BYTES = 4096
const SAMPLE_BYTES = 512
/** Random bytes have 9% of these, and text next to none. */
const MAX_CONTROL_SHARE = 0.03
const MIN_WORD_LENGTH = 20
/** As many as `hasWordBlock` reads. */
const WORD_BLOCK_BYTES = 12
/** `wandb.login(key="` precedes its key, and a dot joins the words of a JSON Web Token. */
const BYTES_BEFORE_WORD = 40
/** `aws_secret_access_key = "` is a long word, but its value need not have one. */
const BYTES_AFTER_WORD = 52
/** Keys in base64 need not have a long word. Under 8 bytes and with a rare first letter, `indexOf` is fastest. */
const KEY_MARKERS = ['VATE KE', 'CAESQ']
const BYTES_AFTER_MARKER = 320
/** Longer base64, such as a notebook's image, is searched only at its ends. */
const MAX_BASE64_BYTES = 256
/** Bounds the memory for a file that is full of them. */
const MAX_TOKENS = 10_000

const CALL_VARIABLE = 'SWARM_CALL'
/** A pickle's short string begins with an opcode and its length, which can look like a letter. */
const BETWEEN_STRINGS = /(?:\x8c[^]|[^\n -~\x8c]+){1,4}/g

const tableOf = (pattern: RegExp): Uint8Array =>
  Uint8Array.from({ length: 256 }, (_, byte) => Number(pattern.test(String.fromCharCode(byte))))
const IS_WORD_BYTE = tableOf(/[\w-]/)
/** Without those of terminal output, such as backspace and escape. */
const IS_CONTROL_BYTE = tableOf(/[\u0001-\u0006\u000e-\u001a\u001c-\u001f]/)
const IS_BASE64_BYTE = tableOf(/[A-Za-z0-9+/]/)
const IS_AUTHORITY_BYTE = tableOf(/[^\s/]/)

/** The search of one file. */
export class SecretSearch {
  /** Once set, the rest of the file is not searched. */
  isBinary = false
  readonly #tokens = new Map<string, TokenFormat>()
  /** Those near the end of the last chunk, which may have cut them. The next chunk replaces them. */
  #lastTokens: Token[] = []
  #hasByteOrderMark = false
  #tail: Buffer | undefined

  /** Takes the file's chunks in order, and keeps no reference to them. */
  add(bytes: Uint8Array): void {
    const chunk = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    if (this.#tail === undefined && isKeyContent(chunk)) return this.#search(Buffer.from(chunk.toString('base64')), 0)
    this.#hasByteOrderMark ||= this.#tail === undefined && ['fffe', 'feff'].includes(chunk.toString('hex', 0, 2))
    this.isBinary ||= !this.#hasByteOrderMark && looksBinary(chunk)
    if (this.isBinary) return
    const text = chunk.includes(0) ? withoutNul(chunk) : chunk
    let last = text
    if (this.#tail === undefined) this.#search(text, 0)
    else {
      const seam = Buffer.concat([this.#tail, text.subarray(0, 2 * OVERLAP_BYTES)])
      this.#search(seam, this.#tail.length - OVERLAP_BYTES)
      if (text.length > 2 * OVERLAP_BYTES) this.#search(text, OVERLAP_BYTES)
      else last = seam
    }
    this.#tail = Buffer.from(last.subarray(-2 * OVERLAP_BYTES))
  }

  /** The same, wherever the chunks end. */
  get secrets(): Secrets | undefined {
    const tokens = new Map([...this.#tokens, ...this.#lastTokens.map(({ text, format }) => [text, format] as const)])
    if (tokens.size === 0) return undefined
    return { formats: [...new Set(tokens.values())], digest: hash('sha256', [...tokens.keys()].toSorted().join('\n')) }
  }

  /** @param start the bytes before it are only context */
  #search(text: Buffer, start: number): void {
    this.#lastTokens = []
    const formats = tokensIn(excerptOf(text)).map(({ format }) => format)
    if (formats.length === 0) return
    for (const token of tokensIn(text.toString('latin1'), formats).filter(({ index }) => index >= start)) {
      if (token.index >= text.length - OVERLAP_BYTES) this.#lastTokens.push(token)
      else if (this.#tokens.size < MAX_TOKENS) this.#tokens.set(token.text, token.format)
    }
  }
}

export function secretsIn(content: Uint8Array): Secrets | undefined {
  const search = new SecretSearch()
  search.add(content)
  return search.secrets
}

/** A job gets its commit even if the message has a secret, unlike earlier ones. The finding has git's name for it. */
export function secretsOfCommit(root: string, repository: Repository | undefined): Finding[] {
  const secrets = repository?.head && secretsIn(Buffer.from(repository.head.object, 'base64'))
  return secrets === undefined ? [] : [{ ...secrets, file: join(root, '.git', 'COMMIT_EDITMSG') }]
}

/**
 * Searches the call that the Python client has pickled into a variable. Its globals and arguments may be in no file,
 * as in a notebook's kernel.
 */
export function secretsOfCall(env: Readonly<Record<string, string>> = {}, dir = '/'): Finding[] {
  const call = env[CALL_VARIABLE]
  if (call === undefined) return []
  const pickle = inflateSync(Buffer.from(call, 'base64')).toString('latin1')
  // Some keys are recognized by their names, which precede them in a dict.
  const secrets = secretsIn(Buffer.from(pickle.replaceAll(BETWEEN_STRINGS, ' = ')))
  return secrets === undefined ? [] : [{ ...secrets, file: join(dir, 'pickled-call') }]
}

/** Not even UTF-32 has four zeros in a row. */
function looksBinary(chunk: Buffer): boolean {
  const length = Math.min(chunk.length, SAMPLE_BYTES)
  let controls = 0
  let zeros = 0
  for (let at = 0; at < length && zeros < 4; at++) {
    controls += IS_CONTROL_BYTE[chunk[at]!]!
    zeros = chunk[at] === 0 ? zeros + 1 : 0
  }
  return zeros === 4 || controls > length * MAX_CONTROL_SHARE
}

/** Reveals the ASCII in UTF-16, also where PowerShell's `>>` has appended it to UTF-8. */
function withoutNul(text: Buffer): Buffer {
  const kept = Buffer.allocUnsafe(text.length)
  let length = 0
  for (let at = 0; at < text.length; at++) if (text[at] !== 0) kept[length++] = text[at]!
  return kept.subarray(0, length)
}

/** The parts that could have a secret. Finding them is several times as fast as a regular expression over all text. */
function excerptOf(text: Buffer): string {
  const ranges = longWords(text)
  for (const at of KEY_MARKERS.flatMap((marker) => offsetsOf(text, marker)))
    ranges.push([at - BYTES_BEFORE_WORD, at + BYTES_AFTER_MARKER])
  for (const at of text.includes('@') ? offsetsOf(text, '://') : []) {
    const end = endOf(text, at + '://'.length, IS_AUTHORITY_BYTE)
    if (text.subarray(at, end).includes('@')) ranges.push([at, end])
  }
  const merged: Range[] = []
  for (const range of ranges.sort((a, b) => a[0] - b[0])) {
    const last = merged.at(-1)
    if (last !== undefined && range[0] <= last[1]) last[1] = Math.max(last[1], range[1])
    else merged.push(range)
  }
  return merged.map(([start, end]) => text.toString('latin1', start, end)).join('\n')
}

type Range = [start: number, end: number]

function longWords(text: Buffer): Range[] {
  const ranges: Range[] = []
  const view = new DataView(text.buffer, text.byteOffset, text.length)
  for (let start = nextLongWord(text, view, 0); start !== -1; start = nextLongWord(text, view, start)) {
    const base64End = endOf(text, start, IS_BASE64_BYTE)
    const wordEnd = endOf(text, start, IS_WORD_BYTE)
    const isImage = base64End - start > MAX_BASE64_BYTES && base64End > wordEnd
    ranges.push([start - BYTES_BEFORE_WORD, (isImage ? wordEnd : Math.max(wordEnd, base64End)) + BYTES_AFTER_WORD])
    start = isImage ? Math.max(wordEnd, base64End - MIN_WORD_LENGTH) : wordEnd
  }
  return ranges
}

/** Reads backwards from where a long word would end, so it skips most bytes. Returns -1 if there is none. */
function nextLongWord(text: Buffer, view: DataView, from: number): number {
  const last = text.length - MIN_WORD_LENGTH
  const blockOffset = MIN_WORD_LENGTH - WORD_BLOCK_BYTES
  for (let start = from; ; ) {
    while (start <= last && !hasWordBlock(view, start + blockOffset)) start += blockOffset + 1
    if (start > last) return -1
    let at = start + MIN_WORD_LENGTH - 1
    while (at >= start && IS_WORD_BYTE[text[at]!] === 1) at--
    if (at < start) return start
    start = at + 1
  }
}

/** Whether the bytes are all ASCII from `-` on, unlike spaces, quotes and commas. It tests four at once. */
function hasWordBlock(view: DataView, at: number): boolean {
  const all =
    highBits(view.getInt32(at, true)) | highBits(view.getInt32(at + 4, true)) | highBits(view.getInt32(at + 8, true))
  return (all & 0x80808080) === 0
}

/** Sets the high bit of a byte that is below `-`, or is not ASCII. */
function highBits(fourBytes: number): number {
  return (fourBytes - 0x2d2d2d2d) | fourBytes
}

/** The offset of the first byte from `start` on that is not in the table. */
function endOf(text: Buffer, start: number, table: Uint8Array): number {
  let end = start
  while (end < text.length && table[text[end]!] === 1) end++
  return end
}

function offsetsOf(text: Buffer, marker: string): number[] {
  const offsets: number[] = []
  for (let at = text.indexOf(marker); at !== -1; at = text.indexOf(marker, at + 1)) offsets.push(at)
  return offsets
}
