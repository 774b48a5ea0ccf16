import test from 'ava'
import { SECRET_BYTES } from '../../core/state/secrets-file.ts'
import { localTagOf, rendezvousKeyOf, prologueOf } from './network-key.ts'

const secret = new Uint8Array(SECRET_BYTES).fill(7)
const other = new Uint8Array(SECRET_BYTES).fill(8)
const text = (bytes: Uint8Array | undefined) => Buffer.from(bytes ?? []).toString('hex')

test('a network without a secret has the prologue and the local name that it always had', (t) => {
  t.is(Buffer.from(prologueOf({ name: 'swarm' })).toString(), 'swarm/1/swarm')
  t.is(localTagOf({ name: 'my lab' }), '_swarm-my-lab._udp.local')
})

test('closed networks of one name are apart in the handshake, in the local network and in public', (t) => {
  for (const keyOf of [prologueOf, rendezvousKeyOf]) {
    t.not(text(keyOf({ name: 'lab', secret })), text(keyOf({ name: 'lab', secret: other })))
  }
  t.not(localTagOf({ name: 'lab', secret }), localTagOf({ name: 'lab', secret: other }))
})

test('only the open network and closed ones can be found in public, and neither name nor secret stands there', (t) => {
  t.is(rendezvousKeyOf({ name: 'swarm' }), undefined)
  t.is(rendezvousKeyOf({ name: 'lab' }), undefined)
  t.is(rendezvousKeyOf({ name: 'open' })?.length, 20)
  t.false(text(rendezvousKeyOf({ name: 'lab', secret })).includes(text(secret).slice(0, 8)))
})
