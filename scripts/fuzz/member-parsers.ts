/** Fuzz targets of managed networks. Every signature counts as valid, so that changed records get past that check. */
import { encodeNetworkInvitation, decodeNetworkInvitation } from '../../node/core/networks/invitation.ts'
import { NetworkError } from '../../node/core/networks/networks.ts'
import { MembersError } from '../../node/jobs/members/errors.ts'
import { newRecoveryKey, readRecoveryKey } from '../../node/jobs/members/recovery-key.ts'
import { MemberGate } from '../../node/network/members/gate.ts'
import { decodeHello } from '../../node/network/members/handshake.ts'
import { decodeSync, respond } from '../../node/network/members/sync.ts'
import { MessageError } from '../../node/network/p2p/errors.ts'
import type { SwarmLibp2p } from '../../node/network/p2p/swarm-libp2p.ts'
import { wire } from '../../proto/wire.ts'
import {
  admit,
  appoint,
  copyOf,
  dismiss,
  invite,
  KEYS,
  keyOf,
  listWith,
  NOW,
  publish,
  remove
} from '../../protocol/network/members/_lab.ts'
import { accessOf } from '../../protocol/network/members/access.ts'
import { MemberList } from '../../protocol/network/members/list.ts'
import { bytesOfId, signRecord } from '../../protocol/network/members/records.ts'
import type { Parser } from './fuzz.ts'

/** Enough to expose quadratic run time. A frame of the full size takes longer. */
const FRAME_BYTES = 64 * 1024
const KINDS = ['charter', 'appoint', 'dismiss', 'invite', 'admit', 'remove', 'ticket', 'revoke']

const anna = keyOf('anna')
const { peer } = keyOf('ben')
const invitation = keyOf('invitation').peer
const known = listWith(anna)
invite(known, anna, invitation, 'ben')

const later = copyOf(known)
const records = [
  admit(later, anna, peer, 'ben', invitation),
  remove(later, anna, 'ben', [peer]),
  invite(later, anna, keyOf('second invitation').peer, 'ben'),
  publish(later, anna, { kind: 'revoke', label: 'ci', madeAt: NOW }),
  appoint(later, keyOf('carl')),
  dismiss(later, anna)
].map(({ bytes }) => bytes)
const { bytes: ticket } = signRecord(
  { kind: 'ticket', label: 'ci', key: peer, role: 'runner', madeAt: NOW, endsAt: NOW + 1 },
  anna,
  KEYS
)

function newList(): MemberList {
  const list = new MemberList({ ...KEYS, verify: () => true })
  list.merge(known.share(true).records)
  return list
}

/** A libp2p node without connections. It has only what a gate uses before its start. */
const idleNode = {
  services: { upgrader: { getConnectionEncrypters: () => new Map() }, noise: { withPrologue: () => ({}) } },
  getPeers: () => [],
  getConnections: () => []
} as unknown as SwarmLibp2p

export const MEMBER_PARSERS: readonly Parser[] = [
  {
    name: 'member-record',
    samples: [...records, ticket].map((bytes) => wire.SignedMemberRecord.decode(bytes).record),
    words: KINDS,
    maxBytes: FRAME_BYTES,
    parse: (record) => {
      const list = newList()
      list.merge(list.decode([record, wire.SignedMemberRecord.encode({ record }).finish()]))
      return accessOf(list.roll, peer)
    }
  },
  {
    name: 'member-hello',
    samples: [{ records }, { invitation, pass: new Uint8Array(64) }, { ticket }, { refusal: 'removed' }].map((hello) =>
      wire.MemberHello.encode(hello).finish()
    ),
    words: KINDS,
    maxBytes: FRAME_BYTES,
    parse: (input) => {
      const hello = decodeHello(input)
      const options = { self: anna, hasSecret: false, mayAdmit: () => true, now: () => NOW, onChange: () => {} }
      const gate = new MemberGate({ ...options, node: idleNode, list: newList() })
      return [gate.judge(peer, hello), gate.helloFor(peer, hello)]
    },
    refuses: [MessageError]
  },
  {
    name: 'member-sync',
    samples: [{ records: records.slice(0, 2) }, { want: known.share(true).records.map(({ id }) => bytesOfId(id)) }].map(
      (fields) => wire.MemberSync.encode({ network: KEYS.id, whole: true, ...fields }).finish()
    ),
    words: KINDS,
    maxBytes: FRAME_BYTES,
    parse: (input) => {
      const request = decodeSync(input)
      const list = newList()
      list.merge(list.decode(request.records))
      return respond(list, request, true)
    },
    refuses: [MessageError]
  },
  {
    name: 'member-invitation',
    samples: [
      encodeNetworkInvitation({
        name: 'lab',
        id: KEYS.id,
        credential: { seed: Buffer.alloc(16, 1) },
        addresses: ['/ip4/203.0.113.7/tcp/4101']
      })
    ],
    words: ['swarm://member/', 'swarm://join/', '#', '%23'],
    maxBytes: 4096,
    parse: (input) => decodeNetworkInvitation(input.toString()),
    refuses: [NetworkError]
  },
  {
    name: 'recovery-key',
    samples: [`The recovery key of lab.\n${newRecoveryKey()}\n`],
    words: ['swarm-recovery-', '1', 'z'],
    maxBytes: 65_536,
    parse: (input) => readRecoveryKey(input.toString()),
    refuses: [MembersError]
  }
]
