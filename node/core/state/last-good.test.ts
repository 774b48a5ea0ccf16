import { generateKeyPairSync } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { patchConfigFile, readConfigFile } from '../config/index.ts'
import { checkNetworkNotLost, chooseNetwork, saveNetworkSecret, knownNetwork, newSecret } from '../networks/networks.ts'
import { missingFileWarnings, recoverAll, saveState, takeMissingFileWarnings } from './last-good.ts'
import { confirmRecoveries, recoveryWarnings, unconfirmedRecoveries } from './recoveries.ts'

function dataFolder(t: ExecutionContext): { dir: string; config: string; networks: string } {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-last-good-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  return { dir, config: join(dir, 'config.json'), networks: join(dir, 'networks.json') }
}

function newKey(): Buffer {
  const { d = '', x = '' } = generateKeyPairSync('ed25519').privateKey.export({ format: 'jwk' })
  return Buffer.concat([Buffer.from('08011240', 'hex'), Buffer.from(d, 'base64url'), Buffer.from(x, 'base64url')])
}

const DAMAGES: Record<string, (bytes: Buffer) => Buffer> = {
  empty: () => Buffer.alloc(0),
  truncated: (bytes) => bytes.subarray(0, bytes.length - 6),
  zeroed: (bytes) => Buffer.alloc(bytes.length),
  'partly zeroed': (bytes) => Buffer.from(bytes).fill(0, 10)
}

for (const [kind, damage] of Object.entries(DAMAGES))
  test(`${kind} settings come back with their last change, or are reported as lost if they had no copy`, (t) => {
    const { dir, config } = dataFolder(t)
    patchConfigFile(config, { region: 'eu' })
    patchConfigFile(config, { name: 'last' })
    const whole = readFileSync(config)
    const damaged = damage(readFileSync(config))
    writeFileSync(config, damaged)
    t.deepEqual(readConfigFile(config), { region: 'eu', name: 'last' })
    recoverAll(dir)
    t.deepEqual([readFileSync(config), readFileSync(`${config}.damaged`)], [whole, damaged])
    t.deepEqual(unconfirmedRecoveries(dir), { 'config.json': 'restored' })
    confirmRecoveries(dir)
    t.deepEqual(recoveryWarnings(dir), [])

    rmSync(join(dir, 'last-good'), { recursive: true })
    writeFileSync(config, damaged)
    patchConfigFile(config, { region: 'us' })
    t.deepEqual(readConfigFile(config), { region: 'us' })
    t.regex(recoveryWarnings(dir).join(), /config\.json was damaged and had no good copy.*swarm friend confirm/)
  })

test('a typo in config.json stays an error, and the edit stays in the file', (t) => {
  const { dir, config } = dataFolder(t)
  patchConfigFile(config, { region: 'eu' })
  for (const typo of ['{\n  "region": "us"\n  "name": "a"\n}\n', '{\n  "region": "us"\n', '{"region": "us"']) {
    writeFileSync(config, typo)
    t.throws(() => readConfigFile(config), { code: 'ERR_CONFIG' })
    t.throws(() => patchConfigFile(config, { name: 'b' }), { code: 'ERR_CONFIG' })
    t.is(readFileSync(config, 'utf8'), typo)
  }
  writeFileSync(config, Buffer.from('\ufeff{"region": "us"}', 'utf16le'))
  t.deepEqual(readConfigFile(config), { region: 'us' }, 'the NUL bytes of UTF-16 are no damage')
  t.is(unconfirmedRecoveries(dir), undefined)
})

test('the error for settings that were edited and then cut off names their good copy, if there is one', (t) => {
  const { dir, config } = dataFolder(t)
  patchConfigFile(config, { name: 'a' })
  writeFileSync(config, '{\n  "name": "a",\n  "egre')
  const message = (): string => t.throws(() => readConfigFile(config), { code: 'ERR_CONFIG' }).message
  t.true(message().includes(`restore its last good copy from ${join(dir, 'last-good', 'config.json')}`))
  rmSync(join(dir, 'last-good'), { recursive: true })
  writeFileSync(config, '{')
  t.notRegex(message(), /good copy/)
  writeFileSync(config, '{\n "name": "a"\n')
  t.regex(message(), /Expected ',' or '}'.*line 3 column 1/)
})

test('a start copies an edit, and does not bring back settings that were deleted', (t) => {
  const { dir, config } = dataFolder(t)
  writeFileSync(config, '{"region": "edited"}')
  recoverAll(dir)
  writeFileSync(config, '')
  t.deepEqual(readConfigFile(config), { region: 'edited' })
  rmSync(config)
  recoverAll(dir)
  t.false(existsSync(join(dir, 'last-good', 'config.json')))
  t.is(unconfirmedRecoveries(dir), undefined)
})

test('a note that is damaged itself still waits for the owner', (t) => {
  const { dir } = dataFolder(t)
  writeFileSync(join(dir, 'recovered.json'), '')
  t.regex(recoveryWarnings(dir).join(), /serves only you/)
})

test('damaged secrets come back as those of the network that was joined last', (t) => {
  const { dir, networks } = dataFolder(t)
  const secret = newSecret()
  for (const each of [newSecret(), secret]) saveNetworkSecret(dir, 'lab', { secret: each, addresses: [] })
  t.is(statSync(join(dir, 'last-good', 'networks.json')).mode & 0o777, 0o600)
  writeFileSync(networks, '')
  recoverAll(dir)
  t.deepEqual(knownNetwork(dir, 'lab')?.secret, secret)
})

test('without its secret, a node does not enter the public network of the same name', (t) => {
  const { dir, networks } = dataFolder(t)
  t.notThrows(() => checkNetworkNotLost(dir, 'lab'))
  writeFileSync(networks, '')
  t.throws(() => checkNetworkNotLost(dir, 'lab'), undefined, 'doctor asks before the start')
  recoverAll(dir)
  confirmRecoveries(dir)
  t.throws(() => checkNetworkNotLost(dir, 'lab'), {
    message: /secret of the network lab is missing.*swarm join INVITATION/
  })
  for (const name of ['open', 'swarm']) t.notThrows(() => checkNetworkNotLost(dir, name))
  rmSync(`${networks}.damaged`)
  mkdirSync(join(dir, 'peers-lab'))
  t.throws(
    () => checkNetworkNotLost(dir, 'lab'),
    { message: /peers-lab/ },
    'also if its owner has deleted the damaged file'
  )
})

test('a node of a private network whose settings are lost does not enter the default network', (t) => {
  const { dir, config } = dataFolder(t)
  saveNetworkSecret(dir, 'lab', { secret: newSecret(), addresses: [] })
  writeFileSync(config, '')
  recoverAll(dir)
  t.throws(() => checkNetworkNotLost(dir, 'swarm'), { message: /choose one of lab, open, swarm: swarm join NAME/ })
  chooseNetwork(dir, 'swarm')
  t.notThrows(() => checkNetworkNotLost(dir, 'swarm'))
})

test('a file that cannot be read keeps its copy in place, and one that was deleted does not', (t) => {
  const { dir, config } = dataFolder(t)
  const copy = join(dir, 'last-good', 'config.json')
  patchConfigFile(config, { region: 'eu' })
  rmSync(config)
  // Reading fails even for root, as on a failing disk.
  mkdirSync(config)
  recoverAll(dir)
  t.true(existsSync(copy))
  rmSync(config, { recursive: true })
  recoverAll(dir)
  t.false(existsSync(copy))
})

for (const [name, old, next] of [
  ['identity.key', newKey(), newKey()],
  ['config.json', '{"region":"eu"}', '{}'],
  [
    'people.json',
    '{"friends":[],"bans":[],"invitations":[]}',
    '{"friends":[],"bans":[{"name":"eve","peers":[]}],"invitations":[]}'
  ]
] as const)
  test(`the copy of a missing ${name} outlives the new file, and one start tells where it is`, (t) => {
    const { dir } = dataFolder(t)
    const file = join(dir, name)
    writeFileSync(file, old)
    recoverAll(dir)
    rmSync(file)
    t.regex(missingFileWarnings(dir).join(), /is missing; unless you deleted it on purpose/)
    if (typeof next === 'string') saveState(file, next)
    else {
      recoverAll(dir)
      writeFileSync(file, next)
    }
    recoverAll(dir)
    const [, copy = ''] = /was missing.*last good copy (.+) to /.exec(takeMissingFileWarnings(dir).join()) ?? []
    t.deepEqual([readFileSync(copy), readFileSync(file)], [Buffer.from(old), Buffer.from(next)])
    t.deepEqual(missingFileWarnings(dir), [])
    t.is(unconfirmedRecoveries(dir), undefined)
  })

test('a key with any byte changed is restored, also in the older form of libp2p', (t) => {
  const key = newKey()
  for (const good of [key, Buffer.concat([key, key.subarray(36)]).fill(0x60, 3, 4)]) {
    const { dir } = dataFolder(t)
    const file = join(dir, 'identity.key')
    writeFileSync(file, good)
    recoverAll(dir)
    t.is(unconfirmedRecoveries(dir), undefined)
    for (const at of [1, 12, 40, good.length - 1]) {
      writeFileSync(
        file,
        good.map((byte, index) => (index === at ? byte ^ 1 : byte))
      )
      recoverAll(dir)
      t.deepEqual(readFileSync(file), good)
    }
  }
})

test('a missing file with a damaged copy is reported as lost, once', (t) => {
  const { dir } = dataFolder(t)
  mkdirSync(join(dir, 'last-good'))
  for (const name of ['identity.key', 'people.json']) writeFileSync(join(dir, 'last-good', name), '')
  recoverAll(dir)
  t.deepEqual(unconfirmedRecoveries(dir), { 'identity.key': 'lost', 'people.json': 'lost' })
  confirmRecoveries(dir)
  recoverAll(dir)
  t.is(unconfirmedRecoveries(dir), undefined)
})

test('emptied secrets come back, unless Swarm has emptied them', (t) => {
  const { dir, networks } = dataFolder(t)
  const secret = newSecret()
  const { undo } = saveNetworkSecret(dir, 'lab', { secret, addresses: [] })
  writeFileSync(networks, '{}')
  recoverAll(dir)
  t.deepEqual(knownNetwork(dir, 'lab')?.secret, secret)
  undo()
  recoverAll(dir)
  t.is(knownNetwork(dir, 'lab'), undefined)
})

test('the error for deleted secrets names their copy, before and after a start has set it aside', (t) => {
  const { dir, networks } = dataFolder(t)
  saveNetworkSecret(dir, 'lab', { secret: newSecret(), addresses: [] })
  mkdirSync(join(dir, 'peers-lab'))
  const good = readFileSync(networks)
  rmSync(networks)
  for (const _ of ['before', 'after']) {
    const [, copy = ''] = /last good copy (\S+) to/.exec(t.throws(() => checkNetworkNotLost(dir, 'lab')).message) ?? []
    t.deepEqual(readFileSync(copy), good)
    recoverAll(dir)
  }
})

test('missing bans come back and wait for the owner, who resets them by deleting the file again', (t) => {
  const { dir } = dataFolder(t)
  const file = join(dir, 'people.json')
  const lists = '{"friends":[],"bans":[{"name":"eve","peers":[]}],"invitations":[]}'
  saveState(file, lists)
  rmSync(file)
  recoverAll(dir)
  t.is(readFileSync(file, 'utf8'), lists)
  t.regex(recoveryWarnings(dir).join(), /people\.json was missing and was restored.*delete it again.*serves only you/)
  rmSync(file)
  recoverAll(dir)
  t.false(existsSync(file))
  t.regex(missingFileWarnings(dir).join(), /people\.json was missing, so it was reset/)
})
