import test from 'ava'
import type { PeerId } from '../../messages/messages.ts'
import { admit, deliver, invite, KEYS, keyOf, keysOf, listWith, NOW, publish, remove } from './_lab.ts'
import { accessOf, evidenceFor, type Proof, verifyProof } from './access.ts'
import { MemberList } from './list.ts'
import { passBytes, type Signer, signRecord } from './records.ts'

const anna = keyOf('anna')
const ben = keyOf('ben')
const seedKey = keyOf('seed')
const holder = keyOf('holder').peer
const other = keyOf('other').peer
const OTHER_NETWORK = keysOf(keyOf('another recovery key'))
const NO_BYTES = new Uint8Array()

function lab(): MemberList {
  const list = listWith(anna)
  admit(list, anna, ben.peer, 'ben')
  invite(list, anna, seedKey.peer, 'dora')
  return list
}

function invitationProof(peer: PeerId, { id } = KEYS): Proof {
  return { invitation: seedKey.peer, ticket: NO_BYTES, pass: seedKey.sign(passBytes(id, peer)) }
}

function ticketProof(peer: PeerId, { issuer = ben, key = seedKey.peer, keys = KEYS } = {}): Proof {
  const ticket = { kind: 'ticket', label: 'ci', key, role: 'runner', madeAt: NOW, endsAt: NOW + 1 } as const
  return { ...invitationProof(peer), invitation: '', ticket: signRecord(ticket, issuer, keys).bytes }
}

/** The role, or the refusal. */
function outcome(list: MemberList, peer: PeerId, proof: Proof, at = NOW): string {
  const access = accessOf(list.roll, peer, verifyProof(list, peer, proof, at))
  return typeof access === 'string' ? access : access.role
}

test('a proof works for one peer ID and one network', (t) => {
  const list = lab()
  t.is(outcome(list, holder, invitationProof(holder)), 'newcomer')
  t.is(outcome(list, other, invitationProof(holder)), 'unknown')
  t.is(outcome(list, holder, invitationProof(holder, OTHER_NETWORK)), 'unknown')
  t.is(outcome(list, holder, ticketProof(holder)), 'runner')
  t.is(outcome(list, other, ticketProof(holder)), 'unknown')
  t.is(outcome(list, holder, ticketProof(holder, { keys: OTHER_NETWORK })), 'unknown')
})

test("a ticket for a machine's own key needs no pass, and serves no other machine", (t) => {
  const proof = { ...ticketProof(holder, { key: holder }), pass: NO_BYTES }
  t.is(outcome(lab(), holder, proof), 'runner')
  t.is(outcome(lab(), other, proof), 'unknown')
})

test('an invitation ends with its time, its use, or the removal of its person', (t) => {
  t.is(outcome(lab(), holder, invitationProof(holder), NOW + 1), 'expired')
  const withdrawn = lab()
  remove(withdrawn, anna, 'dora')
  t.is(outcome(withdrawn, holder, invitationProof(holder)), 'revoked')

  const used = lab()
  admit(used, anna, holder, 'dora', seedKey.peer)
  t.is(outcome(used, holder, invitationProof(holder), NOW + 1), 'member')
  t.is(outcome(used, other, invitationProof(other)), 'used')
  remove(used, anna, '', [holder])
  t.is(outcome(used, holder, invitationProof(holder)), 'removed')
})

test('a removed machine returns only with an invitation that was made after its removal', (t) => {
  const list = lab()
  admit(list, anna, holder, 'dora')
  remove(list, anna, '', [holder])
  t.is(outcome(list, holder, invitationProof(holder)), 'removed')
  const later = keyOf('later seed')
  invite(list, anna, later.peer, 'dora')
  const proof = { invitation: later.peer, ticket: NO_BYTES, pass: later.sign(passBytes(KEYS.id, holder)) }
  t.is(outcome(list, holder, proof), 'newcomer')
})

test("a ticket ends with its time, its issuer's revocation, or its issuer", (t) => {
  const revoke = (signer: Signer): MemberList => {
    const list = lab()
    publish(list, signer, { kind: 'revoke', label: 'ci', madeAt: NOW })
    return list
  }
  t.is(outcome(lab(), holder, ticketProof(holder), NOW + 1), 'expired')
  t.is(outcome(revoke(ben), holder, ticketProof(holder)), 'revoked')
  t.is(outcome(revoke(keyOf('other')), holder, ticketProof(holder)), 'runner')
  t.is(outcome(lab(), holder, ticketProof(holder, { issuer: keyOf('other') })), 'unknown')
  const list = lab()
  remove(list, anna, 'ben')
  t.is(outcome(list, holder, ticketProof(holder)), 'issuer-removed')
})

test("a ticket's holder learns no members, but refuses a removed one's old proof until it is admitted again", (t) => {
  const list = lab()
  const oldEvidence = evidenceFor(list.roll, ben.peer)
  remove(list, anna, 'ben')
  const holders = new MemberList(KEYS)
  deliver(list, holders, false)
  t.is(holders.roll.admits.size + holders.roll.invites.size, 0)
  holders.merge(oldEvidence)
  t.is(accessOf(holders.roll, ben.peer), 'removed')

  admit(list, anna, ben.peer, 'ben')
  deliver(list, holders, false)
  t.deepEqual(accessOf(holders.roll, ben.peer), { role: 'member', name: 'ben' })
})
