import test from 'ava'
import { createIdentity } from '../../network/p2p/identity.ts'
import { InvitationError } from '../invitations/invitation.ts'
import { decodeFriendInvitation, encodeFriendInvitation } from './friend-text.ts'

const { peer } = createIdentity(Buffer.alloc(32, 7))
const relay = createIdentity(Buffer.alloc(32, 8)).peer
const invitation = { network: 'swarm', peer, key: 'AbCdEfGhIjKlMnOp', addrs: ['/ip4/203.0.113.7/tcp/4001'] }

test('an invitation is read as it was written, and short enough to be read aloud', (t) => {
  const text = encodeFriendInvitation(invitation)
  t.deepEqual(decodeFriendInvitation(text), invitation)
  t.true(text.length < 110, text)
  const far = { ...invitation, network: 'lab-7', addrs: [`/ip4/203.0.113.7/tcp/4001/p2p/${relay}/p2p-circuit`] }
  t.deepEqual(decodeFriendInvitation(encodeFriendInvitation(far)), far)
})

test('an invitation to a node in a closed network takes the friend in there too', (t) => {
  const secret = Buffer.alloc(32, 9)
  const closed = { ...invitation, network: 'lab', secret }
  t.deepEqual(decodeFriendInvitation(encodeFriendInvitation(closed)), closed)
})

test('line breaks of a chat do not matter, and a wrong letter is noticed', (t) => {
  const text = encodeFriendInvitation(invitation)
  t.deepEqual(decodeFriendInvitation(` ${text.slice(0, 40)}\n${text.slice(40)} `), invitation)
  const last = text.at(-1) === 'a' ? 'b' : 'a'
  for (const wrong of [`${text.slice(0, -1)}${last}`, text.slice(0, -2), 'swarm-friend-', 'hello', 'x'.repeat(5000)])
    t.throws(() => decodeFriendInvitation(wrong), { instanceOf: InvitationError, message: /copy all of the text/ })
})
