/**
 * The format of members.json: the signed records of each managed network, by its ID. A checksum reveals a removal that
 * is changed or missing, which signatures would not, and spares a start from verifying each record again.
 */
import { hash } from 'node:crypto'
import * as z from 'zod'
import { parseState } from './parse.ts'

/** The records are in base64url. */
export type MemberLists = Record<string, string[]>

function checksumOf(lists: MemberLists): string {
  return hash('sha256', JSON.stringify(lists))
}

/** Returns undefined if the file is damaged. */
export function parseMemberLists(bytes: Buffer): MemberLists | undefined {
  const schema = z.object({ lists: z.record(z.string(), z.array(z.string())), checksum: z.string() })
  const stored = parseState<z.infer<typeof schema>>(bytes, schema)
  return stored !== undefined && stored.checksum === checksumOf(stored.lists) ? stored.lists : undefined
}

export function formatMemberLists(lists: MemberLists): string {
  return `${JSON.stringify({ lists, checksum: checksumOf(lists) }, null, 2)}\n`
}

export function isDamagedMemberLists(bytes: Buffer): boolean {
  return parseMemberLists(bytes) === undefined
}
