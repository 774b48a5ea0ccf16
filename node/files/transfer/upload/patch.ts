/**
 * Transfers a patch: the groups that a provider's cached working directory lacks (protocol/README.md, "Incremental
 * uploads"). A group is a few consecutive archive entries that are compressed together, and the group list has the
 * length and digest of each. The requester sends the group list with `sendListing`, which skips the pages that the
 * provider has. The provider responds with the groups that it wants.
 */
import { hash } from 'node:crypto'
import { appendFile } from 'node:fs/promises'
import type { Blob, Digest } from '../../../../protocol/messages/messages.ts'
import { piecesOf, type RangeReader } from '../../../core/disk/ranges.ts'
import {
  archiveBytesOf,
  GROUP_ROW_BYTES,
  parseGroupList,
  lengthOf,
  type ListedGroup
} from '../../archive/patch/group-list.ts'
import { FRAME_START } from '../../archive/segments.ts'
import { Bitfield } from '../../blob/bitfield.ts'
import { type Channel, receiveListing, SENT_PIECE_BYTES, sendListing, receiveWantedRanges } from './difference.ts'

export async function sendPatch(channel: Channel, list: Buffer, archive: RangeReader): Promise<void> {
  await sendListing(channel, list)
  for (const { at, length } of await receiveWantedRanges(channel, list, GROUP_ROW_BYTES))
    for (const piece of piecesOf({ at: FRAME_START.length + at, length }, SENT_PIECE_BYTES))
      await channel.send(await archive.read(piece))
}

/**
 * Receives the group list, and verifies it.
 * @param signed the values from the Award, the signed message with which the requester selected this provider
 * @param cachedLists cached group lists, whose pages need not be sent
 */
export async function receiveGroupList(
  channel: Channel,
  signed: { archive: Blob; groupList: Digest },
  cachedLists: readonly Buffer[]
): Promise<ListedGroup[]> {
  const list = await receiveListing(channel, Buffer.concat(cachedLists))
  const groups = parseGroupList(list)
  if (hash('sha256', list) !== signed.groupList || archiveBytesOf(groups) !== signed.archive.sizeBytes)
    throw new Error('the group list is not that of the award')
  return groups
}

/** Appends the wanted groups to a file. Their digests are verified later, when they are read. */
export async function receiveGroups(
  channel: Channel,
  groups: readonly ListedGroup[],
  isWanted: (group: ListedGroup) => boolean,
  file: string
): Promise<void> {
  const wanted = new Bitfield(groups.length)
  for (const [row, group] of groups.entries()) if (isWanted(group)) wanted.set(row)
  await channel.send(wanted.bytes)
  for (const { length } of piecesOf({ at: 0, length: lengthOf(groups.filter(isWanted)) }, SENT_PIECE_BYTES))
    await appendFile(file, await channel.receive(length), { mode: 0o600 })
}
