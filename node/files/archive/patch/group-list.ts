/**
 * An archive is a sequence of independently compressed groups of entries. Its group list has one row per group: its
 * length in 4 bytes, and its SHA-256. The SHA-256 of the list therefore also identifies the archive, and can be
 * verified without rereading groups that were already verified.
 */
import { FRAME_END, FRAME_START } from '../segments.ts'

export const GROUP_ROW_BYTES = 36

export interface ListedGroup {
  /** SHA-256, in base64. */
  digest: string
  length: number
}

export function groupListOf(groups: readonly ListedGroup[]): Buffer {
  const list = Buffer.alloc(groups.length * GROUP_ROW_BYTES)
  for (const [row, { digest, length }] of groups.entries()) {
    const digestOffset = list.writeUInt32BE(length, row * GROUP_ROW_BYTES)
    list.write(digest, digestOffset, 'base64')
  }
  return list
}

export function parseGroupList(list: Buffer): ListedGroup[] {
  return Array.from({ length: Math.floor(list.length / GROUP_ROW_BYTES) }, (_, row) => {
    const at = row * GROUP_ROW_BYTES
    return { length: list.readUInt32BE(at), digest: list.toString('base64', at + 4, at + GROUP_ROW_BYTES) }
  })
}

export function lengthOf(parts: ReadonlyArray<{ length: number }>): number {
  return parts.reduce((sum, { length }) => sum + length, 0)
}

/** The size of the archive that has these groups. */
export function archiveBytesOf(groups: readonly ListedGroup[]): number {
  return FRAME_START.length + lengthOf(groups) + FRAME_END.length
}
