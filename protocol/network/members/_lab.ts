/** Keys and member lists for tests. A signature is only a hash, which is fast, but binds its signer and its bytes. */
import { hash } from 'node:crypto'
import type { PeerId } from '../../messages/messages.ts'
import { peerOfKey } from '../file-wire.ts'
import { draftAdmit, draftAppoint, draftCharter, draftDismiss, draftInvite, draftRemove } from './drafts.ts'
import { MemberList } from './list.ts'
import {
  type Draft,
  networkIdOf,
  type NetworkKeys,
  type RecordBody,
  type SignedRecord,
  type Signer,
  signRecord
} from './records.ts'

export const NOW: number = Date.UTC(2027, 0, 1)

const sha256 = (data: Uint8Array): Uint8Array => hash('sha256', data, 'buffer')
const signatureOf = (peer: PeerId, data: Uint8Array): Buffer =>
  hash('sha512', Buffer.concat([Buffer.from(peer), data]), 'buffer')

/** The same label gives the same key. */
export function keyOf(label: string): Signer {
  const peer = peerOfKey(sha256(Buffer.from(label)))
  return { peer, sign: (data) => signatureOf(peer, data) }
}

export function keysOf(recoveryKey: Signer): NetworkKeys {
  return {
    id: networkIdOf(sha256, recoveryKey.peer),
    hash: sha256,
    verify: (signer, data, signature) => signatureOf(signer, data).equals(signature)
  }
}

export const RECOVERY_KEY: Signer = keyOf('recovery key')
export const KEYS: NetworkKeys = keysOf(RECOVERY_KEY)

/** Signs a record and offers it to the list. */
export function publish(list: MemberList, signer: Signer, draft: Draft<RecordBody>): SignedRecord {
  const record = signRecord(draft, signer, list.keys)
  list.merge([record])
  return record
}

export function appoint(list: MemberList, { peer }: Signer): SignedRecord {
  return publish(list, RECOVERY_KEY, draftAppoint(list, { key: peer, madeAt: NOW }))
}

export function dismiss(
  list: MemberList,
  { peer }: Signer,
  isDiscarded?: (record: SignedRecord) => boolean
): SignedRecord {
  return publish(list, RECOVERY_KEY, draftDismiss(list, { key: peer, madeAt: NOW }, isDiscarded))
}

export function admit(list: MemberList, admin: Signer, key: PeerId, name: string, invitation = ''): SignedRecord {
  return publish(list, admin, draftAdmit(list, admin.peer, { key, name, invitation, madeAt: NOW }))
}

export function invite(list: MemberList, admin: Signer, key: PeerId, name: string, endsAt = NOW + 1): SignedRecord {
  return publish(list, admin, draftInvite(list, admin.peer, { key, name, endsAt, madeAt: NOW }))
}

export function remove(list: MemberList, admin: Signer, name: string, keys: PeerId[] = []): SignedRecord {
  return publish(list, admin, draftRemove(list, admin.peer, { name, keys, madeAt: NOW }))
}

/** A new network's list. */
export function listWith(...admins: Signer[]): MemberList {
  const list = new MemberList(KEYS)
  const peers = admins.map(({ peer }) => peer)
  publish(list, RECOVERY_KEY, draftCharter(peers, NOW))
  return list
}

/** Gives a list the records of another, as bytes. Returns those that were new. */
export function deliver(from: MemberList, to: MemberList, isWhole = true): SignedRecord[] {
  return to.merge(to.decode(from.share(isWhole).records.map(({ bytes }) => bytes)))
}

export function copyOf(list: MemberList): MemberList {
  const copy = new MemberList(list.keys)
  copy.merge(list.share(true).records)
  return copy
}

/** The records of machines that an admin has invited and admitted, and of which the first ones have left again. */
export function historyOf(admin: Signer, { joined, left }: { joined: number; left: number }): SignedRecord[] {
  const common = { version: 1, appointment: '', sequence: 1, madeAt: NOW, overrides: [] }
  return Array.from({ length: joined }, (_, index) => {
    const name = `person-${index}`.padEnd(32, '_')
    const key = keyOf(`machine ${index}`).peer
    const invitation = keyOf(`invitation ${index}`).peer
    const drafts: Array<Draft<RecordBody>> = [
      { ...common, kind: 'invite', name, key: invitation, endsAt: NOW },
      { ...common, kind: 'admit', name, key, invitation }
    ]
    if (index < left) drafts.push({ ...common, kind: 'remove', name, keys: [key] })
    return drafts.map((draft) => signRecord(draft, admin, KEYS))
  }).flat()
}
