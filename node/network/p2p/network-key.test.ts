import test from 'ava'
import { SECRET_BYTES } from '../../core/state/secrets-file.ts'
import { localTagOf, type NetworkKey, prologueOf, rendezvousKeysOf } from './network-key.ts'

const secret = new Uint8Array(SECRET_BYTES).fill(7)
const other = new Uint8Array(SECRET_BYTES).fill(8)
const text = (bytes: Uint8Array | undefined) => Buffer.from(bytes ?? []).toString('hex')
const rendezvousKeyOf = (network: NetworkKey) => rendezvousKeysOf(network, Date.UTC(2027, 2, 1, 12))[0]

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

test("a private network's public key changes daily, and the open network's never", (t) => {
  const keysAt = (network: NetworkKey, time: string) => rendezvousKeysOf(network, Date.parse(time)).map(text)
  const lab = { name: 'lab', secret }
  const monday = keysAt(lab, '2027-03-01T01:00Z')
  const tuesday = keysAt(lab, '2027-03-02T12:00Z')
  t.deepEqual(keysAt(lab, '2027-03-01T22:59Z'), monday)
  t.notDeepEqual(tuesday, monday)
  for (const time of ['2027-03-01T23:00Z', '2027-03-02T00:59Z']) t.deepEqual(keysAt(lab, time), [...monday, ...tuesday])
  for (const time of ['2027-03-01T23:30Z', '2030-01-01T12:00Z'])
    t.deepEqual(keysAt({ name: 'open' }, time), ['36d4dabdb29fc5d596a679cb1797f897a4fe487c'])
})
