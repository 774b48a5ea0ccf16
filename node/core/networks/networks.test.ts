import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { renderUnicodeCompact } from 'uqr'
import { MAX_INVITATION_CHARS, decodeNetworkInvitation, encodeNetworkInvitation } from './invitation.ts'
import {
  checkPrivateNetworkName,
  knownNetworks,
  knownNetwork,
  saveShownName,
  shownNameIn,
  saveNetworkSecret,
  networkFingerprintOf,
  newSecret,
  peersFolder,
  NetworkErrorCode
} from './networks.ts'

import test, { type ExecutionContext } from 'ava'

const addresses = ['/ip4/203.0.113.7/tcp/4101', '/ip4/198.51.100.20/tcp/4101', '/ip4/192.0.2.255/tcp/65535']

function folder(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-networks-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  return join(dir, 'data')
}

test('an invitation is read as it was written, and has as many addresses as fit', (t) => {
  for (const [name, fit] of [
    ['lab', 3],
    ['institute-berlin', 2],
    ['a-network-with-a-long-name', 1],
    ['x'.repeat(32), 0]
  ] as const) {
    const invitation = { name, secret: newSecret(), addresses }
    const text = encodeNetworkInvitation(invitation)
    t.true(text.length <= MAX_INVITATION_CHARS, text)
    t.deepEqual(decodeNetworkInvitation(text), { ...invitation, addresses: addresses.slice(0, fit) })
  }
})

test('names of machines and IPv6 addresses come through', (t) => {
  for (const address of ['/dns4/gpu.example.org/tcp/4101', '/ip6/2001:db8::7/tcp/4101']) {
    const invitation = { name: 'lab', secret: newSecret(), addresses: [address] }
    t.deepEqual(decodeNetworkInvitation(encodeNetworkInvitation(invitation)), invitation)
  }
})

test('the QR code fits a terminal of 80 columns and 24 rows', (t) => {
  const code = renderUnicodeCompact(encodeNetworkInvitation({ name: 'lab', secret: newSecret(), addresses }), {
    border: 2
  })
  t.true(code.split('\n').length < 24, String(code.split('\n').length))
  t.true(code.split('\n').every((line) => line.length <= 80))
})

test('a text that a chat has broken is read, and one with a wrong or missing letter is not', (t) => {
  const text = encodeNetworkInvitation({ name: 'lab', secret: newSecret(), addresses })
  t.is(decodeNetworkInvitation(` ${text.slice(0, 30)}\n  ${text.slice(30)}\n`).name, 'lab')
  const last = text.at(-1) === 'a' ? 'b' : 'a'
  const broken = [text.slice(0, -1), `${text.slice(0, -1)}${last}`, text.replace('lab', 'lap'), 'swarm://join/lab', '']
  for (const wrong of [...broken, `${text}${'1'.repeat(5000)}`])
    t.throws(
      () => decodeNetworkInvitation(wrong),
      { code: NetworkErrorCode.text, message: /copy all of the text/ },
      wrong
    )
})

test('secrets are kept for their owner alone, and a damaged file is no empty one', (t) => {
  const dir = folder(t)
  t.is(knownNetwork(dir, 'lab'), undefined)
  const lab = newSecret()
  const club = newSecret()
  saveNetworkSecret(dir, 'lab', { secret: lab, addresses })
  saveNetworkSecret(dir, 'club', { secret: club, addresses: [] })
  t.is(statSync(join(dir, 'networks.json')).mode & 0o777, 0o600)
  t.deepEqual(knownNetworks(dir), ['lab', 'club'])
  t.deepEqual(knownNetwork(dir, 'lab'), { secret: Buffer.from(lab), addresses })
  t.is(knownNetwork(dir, 'constructor'), undefined)
  t.not(networkFingerprintOf({ secret: lab }), networkFingerprintOf({ secret: club }))
  for (const damaged of ['{"lab": {}}', '[]', '{}']) {
    writeFileSync(join(dir, 'networks.json'), damaged)
    t.deepEqual(knownNetworks(dir), ['lab', 'club'])
  }
})

test('a secret that another one of this name replaces stays known, and comes back', (t) => {
  const dir = folder(t)
  const mine = newSecret()
  const theirs = newSecret()
  t.is(saveNetworkSecret(dir, 'lab', { secret: mine, addresses }).replaced, undefined)
  t.is(saveNetworkSecret(dir, 'lab', { secret: mine, addresses: [] }).replaced, undefined, 'only its addresses are new')
  const { replaced = '', undo } = saveNetworkSecret(dir, 'lab', { secret: theirs, addresses })
  t.is(replaced, `lab@${networkFingerprintOf({ secret: mine })}`)
  t.deepEqual(knownNetworks(dir), ['lab', replaced])
  const back = knownNetwork(dir, replaced)
  t.deepEqual(back?.secret, Buffer.from(mine))
  saveNetworkSecret(dir, 'lab', back ?? { secret: theirs, addresses })
  t.deepEqual(knownNetworks(dir), ['lab', `lab@${networkFingerprintOf({ secret: theirs })}`])
  undo()
  t.deepEqual(knownNetworks(dir), ['lab'])
  t.deepEqual(knownNetwork(dir, 'lab')?.secret, Buffer.from(mine))
})

test('peers of closed networks and of the open one are remembered apart', (t) => {
  const dir = folder(t)
  saveNetworkSecret(dir, 'lab', { secret: newSecret(), addresses: [] })
  const names = ['swarm', 'other', 'open', 'lab'].map((name) => basename(peersFolder(dir, name)))
  t.deepEqual(names, ['peers', 'peers', 'peers-open', 'peers-lab'])
})

test('the networks that everybody can enter cannot be closed', (t) => {
  for (const name of ['open', 'swarm', 'Lab', '', 'x'.repeat(33)])
    t.throws(() => checkPrivateNetworkName(name), { code: NetworkErrorCode.name })
})

test('consent to a name survives rejoining, and does not pass to another network of the same name', (t) => {
  const dir = folder(t)
  const ours = newSecret()
  const theirs = newSecret()
  saveNetworkSecret(dir, 'lab', { secret: ours, addresses })
  saveShownName(dir, 'lab', 'anna')
  saveNetworkSecret(dir, 'lab', { secret: theirs, addresses })
  t.is(shownNameIn(dir, { secret: theirs }), undefined)
  saveNetworkSecret(dir, 'lab', { secret: ours, addresses: [] })
  t.is(shownNameIn(dir, { secret: ours }), 'anna')
})
