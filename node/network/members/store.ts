/** Reads and writes the member lists in a data directory. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { MemberList } from '../../../protocol/network/members/list.ts'
import type { NetworkId, NetworkKeys } from '../../../protocol/network/members/records.ts'
import { damageOf, saveState } from '../../core/state/last-good.ts'
import { formatMemberLists, type MemberLists, parseMemberLists } from '../../core/state/member-lists.ts'

export function memberListsFile(dataDir: string): string {
  return join(dataDir, 'members.json')
}

function readLists(file: string): MemberLists {
  const bytes = damageOf(file)?.copy ?? (existsSync(file) ? readFileSync(file) : undefined)
  return (bytes && parseMemberLists(bytes)) ?? {}
}

export function storedNetworkIds(dataDir: string): NetworkId[] {
  return Object.keys(readLists(memberListsFile(dataDir)))
}

/** The list is empty if none is stored. */
export function loadMemberList(dataDir: string, keys: NetworkKeys): MemberList {
  const stored = readLists(memberListsFile(dataDir))[keys.id] ?? []
  return new MemberList(
    keys,
    stored.map((text) => Buffer.from(text, 'base64url'))
  )
}

/** Throws if the disk is full, and leaves the file unchanged. */
export function saveMemberList(dataDir: string, list: MemberList): void {
  const file = memberListsFile(dataDir)
  const records = list.share(true).records.map(({ bytes }) => Buffer.from(bytes).toString('base64url'))
  saveState(file, formatMemberLists({ ...readLists(file), [list.keys.id]: records }))
}
