/**
 * Parses tar header blocks: ustar, GNU long names and pax extended headers. Names are read as bytes, which the `tar`
 * package cannot do: it would give two files the same name if they differ only in invalid UTF-8.
 */
import { nameOf } from './byte-names.ts'

export const BLOCK_BYTES = 512

/** Type flags of entries that describe the next one. */
const TypeFlag = { pax: 'x', solarisPax: 'X', globalPax: 'g', longPath: 'L', longTarget: 'K' } as const

/** Maximum size of an extended header: enough for two paths and a few numbers. */
export const MAX_META_BYTES: number = 64 * 1024

/** The comments of all entries stay in memory. */
const MAX_COMMENT_BYTES = 32
const SPACE = 0x20
const ZERO = 0x30
const OVERRIDE_FLAGS: ReadonlySet<string> = new Set(Object.values(TypeFlag))

const PAX_TIME = /^\d{1,11}(\.\d+)?$/

/** A parsed header block. */
export interface TarHeader {
  /** The type flag. A regular file is always `0`, even if an old tar wrote a NUL byte. */
  flag: string
  path: string
  /** The link target, or '' for other types. */
  target: string
  sizeBytes: number
  isExecutable: boolean
  /** The permission bits. */
  mode: number
  /**
   * The modification time in seconds, only from an extended header. The regular header of a stored archive may
   * have a dummy time.
   */
  mtime?: number
  /** The comment of an extended header. */
  comment?: string
}

/** Fields that replace those of the next entry. */
export type TarOverrides = Partial<Pick<TarHeader, 'path' | 'target' | 'sizeBytes' | 'mtime' | 'comment'>>

/** Reads a header block, or returns undefined if its checksum or size is wrong. */
export function readHeader(block: Buffer, overrides: TarOverrides = {}): TarHeader | undefined {
  const sizeBytes = overrides.sizeBytes ?? readNumber(block, 124, 12)
  if (readNumber(block, 148, 8) !== checksumOf(block) || !Number.isSafeInteger(sizeBytes) || sizeBytes < 0)
    return undefined
  const name = readString(block, 0, 100)
  // GNU tar stores other fields at the offset of ustar's path prefix.
  const prefix = block[345] !== 0 && block.toString('latin1', 257, 263) === 'ustar\0' ? readString(block, 345, 155) : ''
  const path = overrides.path ?? (prefix === '' ? name : `${prefix}/${name}`)
  const rawFlag = String.fromCharCode(block[156] ?? 0)
  const flag = rawFlag === '\0' ? '0' : rawFlag
  const isFolder = flag === '5' || (flag === '0' && path.endsWith('/'))
  const mode = readNumber(block, 100, 8) & 0o777
  const header: TarHeader = {
    flag: isFolder ? '5' : flag,
    path,
    target: overrides.target ?? readString(block, 157, 100),
    // Some programs record a size for folders, but no content follows.
    sizeBytes: isFolder ? 0 : sizeBytes,
    isExecutable: (mode & 0o100) !== 0,
    mode
  }
  if (overrides.mtime !== undefined) header.mtime = overrides.mtime
  if (overrides.comment !== undefined) header.comment = overrides.comment
  return header
}

/** Whether an entry only describes the next one. */
export function isOverride(flag: string): boolean {
  return OVERRIDE_FLAGS.has(flag)
}

/** Parses an extended header into overrides for the next entry. Returns undefined if it is malformed. */
export function readOverrides(flag: string, content: Buffer): TarOverrides | undefined {
  if (flag === TypeFlag.longPath) return { path: readString(content, 0, content.length) }
  if (flag === TypeFlag.longTarget) return { target: readString(content, 0, content.length) }
  // A global header is only validated: a global name or size makes no sense, and its other fields are unused.
  return flag === TypeFlag.globalPax ? readPax(content) && {} : readPax(content)
}

/** Reads the records of an extended header: `LENGTH KEY=VALUE`, each with a line feed. Undefined if one is damaged. */
function readPax(content: Buffer): TarOverrides | undefined {
  const overrides: TarOverrides = {}
  for (let at = 0; at < content.length; ) {
    const [digits = ''] = /^[0-9]{1,9}(?= )/.exec(content.toString('latin1', at, at + 10)) ?? []
    const end = at + Number(digits)
    const record = content.subarray(at + digits.length + 1, end - 1)
    const equalsIndex = record.indexOf('=')
    if (digits === '' || end > content.length || content[end - 1] !== 0x0a || equalsIndex < 0) return undefined
    const key = record.toString('latin1', 0, equalsIndex)
    const value = record.subarray(equalsIndex + 1)
    if (key === 'path') overrides.path = nameOf(value)
    else if (key === 'linkpath') overrides.target = nameOf(value)
    else if (key === 'comment') overrides.comment = value.toString('latin1', 0, MAX_COMMENT_BYTES)
    else if (key === 'size') overrides.sizeBytes = Number(value.toString('latin1'))
    else if (key === 'mtime' && PAX_TIME.test(value.toString('latin1')))
      overrides.mtime = Number(value.toString('latin1'))
    at = end
  }
  return overrides
}

/** Sum of all bytes, with spaces in place of the checksum itself. */
function checksumOf(block: Buffer): number {
  let sum = 0
  for (let at = 0; at < BLOCK_BYTES; at++) sum += block[at] ?? 0
  for (let at = 148; at < 156; at++) sum += SPACE - (block[at] ?? 0)
  return sum
}

function readString(block: Buffer, from: number, length: number): string {
  let end = from
  let bits = 0
  while (end < from + length && block[end] !== 0) bits |= block[end++] ?? 0
  if (end === from) return ''
  return bits < 0x80 ? block.toString('latin1', from, end) : nameOf(block.subarray(from, end))
}

/** A number in octal digits, or in binary if the first bit is set. NaN if it is neither. */
function readNumber(block: Buffer, from: number, length: number): number {
  const end = from + length
  if (((block[from] ?? 0) & 0x80) !== 0) return block.subarray(from + 1, end).reduce((sum, byte) => sum * 256 + byte, 0)
  let at = from
  let value = 0
  while (at < end && block[at] === SPACE) at++
  while (at < end && ((block[at] ?? 0) & ~7) === ZERO) value = value * 8 + (block[at++] ?? 0) - ZERO
  while (at < end && (block[at] === SPACE || block[at] === 0)) at++
  return at === end ? value : Number.NaN
}
