import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { generateKeyPair, privateKeyToProtobuf } from '@libp2p/crypto/keys'
import test from 'ava'
import { recoverAll } from './last-good.ts'
import { formatMemberLists } from './member-lists.ts'
import { STATE } from './node-files.ts'
import { confirmRecoveries, isOwnerOnly, recoveryWarnings } from './recoveries.ts'
import { damagedFiles, readState, resetDamagedFiles } from './state-files.ts'

const machines = [{ peer: 'p', addrs: [] }]
const project = { id: 'i', name: 'ci', unitMs: 1, endsAt: 1, addedByNewerRelease: true }
const KEY = Buffer.from(privateKeyToProtobuf(await generateKeyPair('Ed25519')))

const SAMPLES: Record<string, object> = {
  'config.json': { allow: 'friends' },
  'networks.json': { lab: { secret: 'a'.repeat(43), addresses: [] } },
  'members.json': JSON.parse(formatMemberLists({ id: ['record'] })),
  'people.json': { friends: [{ name: 'anna', machines }], bans: [{ name: 'x', peers: ['x'] }], invitations: [] },
  'tokens.json': { tokens: [{ id: 'i', mine: false, digest: 'd', expiresAt: 1, machines }] },
  'guests.json': { projects: [{ ...project, owner: 'o', isWithdrawn: true, usedMs: 0, peers: {} }] },
  'deputy.json': { untold: ['p'] },
  'deputy-key.json': { key: { seed: 'seed', tickets: {} }, revoked: [{ id: 'i', told: ['p'] }] },
  'mandate.json': { key: 'k' },
  'projects.json': { projects: [{ ...project, machines }] },
  'trust.json': {
    providers: [{ peer: 'p', currency: 'USD', name: '', goodMicro: 0, clearedMicro: 0, cutShortMicro: 0 }],
    leases: []
  },
  'attestation.json': { images: [{ name: 'i' }], machines: [], verdicts: [] },
  'traffic.json': { month: '2027-01', usedBytes: 5 },
  'wallet-transaction.json': { unreportedTransfer: '0x1' },
  'wallet.json': { settings: {}, channels: [], claims: [] },
  'owner.json': { token: 't', owner: 'o', network: 'lab', bootstrap: [] },
  'agents.json': { expenses: [{ name: 'j', endsAt: 1, mostMicro: 1 }] },
  'allowed-secrets.json': { ids: [] },
  'consent.json': { answers: [] },
  'setup.json': { packages: ['nftables'] },
  'pause.json': { untilAt: 1 },
  'hub-tokens.json': { hub: 'token' },
  'bucket-logins.json': { logins: [{ url: 's3://b' }] },
  'machines.json': { network: 'lab', machines: {} },
  'member-addresses.json': machines,
  'links.json': [['a b', { at: 1 }]],
  'forwarded-ports.json': [{ port: 1, externalPort: 1 }],
  'usage.json': { gpu: { startAt: 1 } },
  'measured-providers.json': [['p', { at: 1 }]],
  'broken-promises.json': ['proof']
}

for (const { name, onDamage, traits, schema, replacement } of STATE) {
  if (!['restore', 'refuse', 'reset'].includes(onDamage)) continue
  test(`${name} that is cut off, empty or reshaped gets the response '${onDamage}'`, (t) => {
    const dir = mkdtempSync(join(tmpdir(), 'swarm-state-'))
    t.teardown(() => rmSync(dir, { recursive: true }))
    const file = join(dir, name)
    const start = (content: Buffer | string): string => {
      confirmRecoveries(dir)
      writeFileSync(file, content)
      recoverAll(dir)
      return [
        ...resetDamagedFiles(dir),
        ...recoveryWarnings(dir),
        ...damagedFiles(dir, 'refuse').map((each) => each.file)
      ].join()
    }
    const sample = SAMPLES[name]
    const good = name === 'identity.key' ? KEY : Buffer.from(JSON.stringify(sample, null, 2))
    // The same fields, each a list with an entry that lacks all of its own.
    const hollow = Object.fromEntries(Object.keys(sample ?? {}).map((key) => [key, [{}]]))
    // Valid JSON in the settings is an edit, which their own checks refuse.
    const reshaped = name === 'config.json' ? [] : ['null', '[5]', JSON.stringify(hollow)]
    for (const damaged of [good.subarray(0, good.length >> 1), '', ...reshaped]) {
      t.is(start(good), '')
      const isPowerCut = damaged === '' && traits.includes('unsynced')
      t.is(start(damaged).includes(file), !isPowerCut, String(damaged))
      t.is(isOwnerOnly(dir), onDamage === 'restore')
      if (onDamage === 'restore') t.true(readFileSync(file).equals(good) && existsSync(`${file}.damaged`))
      if (onDamage === 'refuse') t.throws(() => readState(file), { message: /is damaged: restore it/ })
      if (onDamage === 'reset') t.deepEqual(readState(file), replacement)
    }
    if (schema === undefined) return
    t.is(start(`\uFEFF${good.toString().replaceAll('\n', '\r\n')}`), '', 'an edit by hand')
    t.deepEqual(readState(file), sample)
  })
}
