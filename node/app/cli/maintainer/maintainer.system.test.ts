/** Maintainers in several places, with the commands that they type and the files that they send each other. */
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { sealEnvelope } from '../../../../protocol/messages/envelope.ts'
import type { UnitTime } from '../../../../protocol/messages/messages.ts'
import { makeProof, proves } from '../../../../protocol/reputation/proof.ts'
import { NetworkFiles } from '../../../network/maintainers/network-files.ts'
import { readNetworkFile, firstFiles } from '../../../network/maintainers/read-file.ts'
import { createIdentity, createVerify } from '../../../network/p2p/identity.ts'
import { makePlace, swarm } from '../_harness.ts'

const PEER = '12D3KooWQsAeUPMH3eWETFmEFT3i8iy5rqXdMGMvAEJXHE9pgaZS'

/** People with a folder and a key each. */
async function maintainers(t: ExecutionContext, ...names: string[]) {
  const { dir, env } = makePlace(t)
  const placeOf = (name: string): string => join(dir, name)
  const run = async (name: string, ...args: string[]) =>
    await swarm(['maintainer', ...args], { cwd: placeOf(name), env })
  const json = async (name: string, ...args: string[]): Promise<Record<string, unknown>> => {
    const { stdout, stderr, code } = await run(name, ...args, '--json')
    t.is(code, 0, stderr)
    return JSON.parse(stdout) as Record<string, unknown>
  }
  for (const name of names) mkdirSync(placeOf(name))
  const keys = await Promise.all(names.map(async (name) => String((await json(name, 'key'))['keeper'])))
  const send = (file: string, from: string, to: string, as = file): void =>
    copyFileSync(join(placeOf(from), file), join(placeOf(to), as))
  return { dir, run, json, send, keys, fileOf: (name: string, file: string) => join(placeOf(name), file) }
}

/** What a node of the network does with the files. */
function nodeOf(dir: string, networkFile: string, wallMs = Date.now): NetworkFiles {
  const verify = createVerify()
  const [trusted] = firstFiles({ network: 'ours', networkFile }, verify)
  if (trusted === undefined) throw new Error('the network has a file')
  const fail = (reason: string): never => {
    throw new Error(reason)
  }
  return new NetworkFiles({
    folder: join(dir, 'node'),
    trusted,
    verify,
    verifyProof: (peer, proof) => proves(peer, proof, { network: 'ours', verify }),
    wallMs,
    onUnwritten: fail
  })
}

test('maintainers in three places begin a network, replace a lost key and exclude a peer', async (t) => {
  const { dir, run, json, send, keys, fileOf } = await maintainers(t, 'anna', 'ben', 'clara', 'dora')
  const [anna = '', ben = '', clara = '', dora = ''] = keys
  const seed = `/ip4/203.0.113.7/tcp/4101/p2p/${PEER}`
  const all = ['--maintainer', anna, '--maintainer', ben, '--maintainer', clara]
  t.like(await json('anna', 'new', 'ours', ...all, '--seed', seed), { version: 1, threshold: 2, isFinished: false })
  // Both sign copies of their own, at the same time.
  send('ours-1.network', 'anna', 'ben')
  await Promise.all([run('anna', 'sign', 'ours-1.network'), run('ben', 'sign', 'ours-1.network')])
  send('ours-1.network', 'ben', 'anna', 'of-ben')
  t.like(await json('anna', 'combine', 'ours-1.network', 'of-ben'), { signed: [anna, ben], isFinished: true })
  const node = nodeOf(dir, fileOf('anna', 'ours-1.network'))
  t.deepEqual(node.newest.seeds, [{ peer: PEER, address: '203.0.113.7:4101' }])

  // Clara has lost her key. Dora takes her place.
  const change = ['--without-maintainer', clara, '--maintainer', dora, '--exclude', PEER, '--why', 'floods everybody']
  await json('anna', 'draft', 'ours-1.network', ...change)
  await run('anna', 'sign', 'ours-2.network')
  const first = readNetworkFile(fileOf('anna', 'ours-2.network'))
  t.regex(node.take([first]) ?? '', /1 so far, and 2 of the 3 maintainers of version 1/)
  send('ours-2.network', 'anna', 'ben')
  t.like(await json('ben', 'sign', 'ours-2.network'), { signed: [anna, ben], isFinished: true })
  t.is(node.take([readNetworkFile(fileOf('ben', 'ours-2.network'))]), undefined)
  t.deepEqual(node.newest.keepers, [anna, ben, dora])
  t.true(node.isExcluded(PEER))

  // A draft begins with what the version before it says.
  t.like(await json('ben', 'draft', 'ours-2.network', '--readmit', PEER), {
    keepers: [anna, ben, dora],
    exclusions: []
  })
})

test('one maintainer alone can do nothing, and an expired file still leads on', async (t) => {
  const { dir, run, json, send, keys, fileOf } = await maintainers(t, 'anna', 'ben', 'mallory')
  const [anna = '', ben = '', mallory = ''] = keys
  await json('anna', 'new', 'ours', ...keys.flatMap((key) => ['--maintainer', key]), '--term', '1d')
  await run('anna', 'sign', 'ours-1.network')
  send('ours-1.network', 'anna', 'ben')
  await run('ben', 'sign', 'ours-1.network')
  const years = 4 * 365 * 86_400_000
  const node = nodeOf(dir, fileOf('ben', 'ours-1.network'), () => Date.now() + years)

  send('ours-1.network', 'ben', 'mallory')
  const own = await Promise.all(['x', 'y'].map(async (name) => String((await json('mallory', 'key', name))['keeper'])))
  const added = own.flatMap((key) => ['--maintainer', key])
  const taken = ['--without-maintainer', anna, '--without-maintainer', ben, ...added]
  await json('mallory', 'draft', 'ours-1.network', ...taken)
  await run('mallory', 'sign', 'ours-2.network')
  for (const key of ['x', 'y']) await run('mallory', 'sign', 'ours-2.network', '--key', key)
  const published = await run('mallory', 'publish', 'ours-2.network')
  t.is(published.code, 2)
  t.regex(published.stderr, /not finished.* 1 so far, and 2 of the 3 maintainers of version 1/)
  t.not(node.take([readNetworkFile(fileOf('mallory', 'ours-2.network'))]), undefined)

  await json('anna', 'draft', fileOf('ben', 'ours-1.network'), '--without-maintainer', mallory, ...added.slice(0, 2))
  await run('anna', 'sign', 'ours-2.network')
  send('ours-2.network', 'anna', 'ben')
  await run('ben', 'sign', 'ours-2.network')
  t.is(node.take([readNetworkFile(fileOf('ben', 'ours-2.network'))]), undefined)
  t.false(node.newest.keepers.includes(mallory))
})

test('who leased a GPU twice is excluded for a year, with the proof that nodes have', async (t) => {
  const { dir, run, json, send, keys, fileOf } = await maintainers(t, 'anna', 'ben', 'clara')
  await json('anna', 'new', 'ours', ...keys.flatMap((key) => ['--maintainer', key]))
  const sign = async (file: string): Promise<void> => {
    await run('anna', 'sign', file)
    send(file, 'anna', 'ben')
    await run('ben', 'sign', file)
    send(file, 'ben', 'anna')
  }
  await sign('ours-1.network')
  const now = Date.now()
  let days = 0
  const node = nodeOf(dir, fileOf('anna', 'ours-1.network'), () => now + days * 86_400_000)

  const cheat = createIdentity()
  const honest = createIdentity()
  const leased = (commit: string, network = 'ours'): Uint8Array => {
    const body: UnitTime = { type: 'unitTime', units: ['GPU-1'], commit, sinceAt: now - 60_000, untilAt: now }
    return sealEnvelope({ from: cheat.peer, issuedAt: now, expiresAt: now, body }, { network, sign: cheat.sign })
  }
  const one = 'aa'.repeat(32)
  const two = 'bb'.repeat(32)
  writeFileSync(fileOf('anna', 'proof'), `${Buffer.from(makeProof(leased(one), leased(two))).toString('base64')}\n`)
  writeFileSync(fileOf('anna', 'same'), makeProof(leased(one), leased(one)))
  writeFileSync(fileOf('anna', 'elsewhere'), makeProof(leased(one, 'lab'), leased(two, 'lab')))
  const draft = (peer: string, proof: string): string[] => [
    ...['draft', 'ours-1.network', '--exclude', peer, '--why', 'leased a GPU twice', '--for', '365d', '--proof', proof]
  ]
  for (const [peer, proof, said] of [
    [honest.peer, 'proof', /is about 12D3KooW\w+, not about/],
    [cheat.peer, 'same', /do not contradict each other/],
    [cheat.peer, 'elsewhere', /is not a valid proof in ours/]
  ] as const) {
    const { code, stderr } = await run('anna', ...draft(peer, proof))
    t.is(code, 2)
    t.regex(stderr, said)
  }
  await json('anna', ...draft(cheat.peer, 'proof'))
  await sign('ours-2.network')
  t.is(node.take([readNetworkFile(fileOf('anna', 'ours-2.network'))]), undefined)
  for (days of [0, 200]) t.true(node.isExcluded(cheat.peer), `after ${days} days`)
  days = 366
  t.false(node.isExcluded(cheat.peer))
})

test('wrong use is explained, and no file with signatures is lost by it', async (t) => {
  const { run, json, send, keys } = await maintainers(t, 'anna', 'ben', 'clara', 'stranger')
  const all = keys.slice(0, 3).flatMap((key) => ['--maintainer', key])
  await json('anna', 'new', 'ours', ...all)
  await json('anna', 'new', 'ours', ...all, '--strangers', '5', '--output', 'other')
  send('ours-1.network', 'anna', 'stranger')
  t.is((await run('anna', 'sign', 'ours-1.network')).code, 0)
  const wrong: Array<readonly [who: string, args: string[], said: RegExp]> = [
    ['anna', ['new', 'ours', ...all], /already exists/],
    ['anna', ['new', 'ours', ...all, '--strangers', '50'], /--strangers.*from 1 to 20/],
    ['anna', ['new', 'ours', ...all, '--threshold', '1'], /more than half have to sign/],
    ['anna', ['new', 'ours', ...all, '--seed', '203.0.113.7:4101'], /is not the address of a node/],
    ['anna', ['new', 'ours', '--maintainer', 'anna'], /'anna' is not a key/],
    ['anna', ['draft', 'ours-1.network'], /version 1 is not finished/],
    ['anna', ['combine', 'ours-1.network', 'other'], /different files/],
    ['anna', ['check', 'swarm-keeper.key'], /is not a valid network file/],
    ['anna', ['check', 'nothing'], /cannot be read/],
    ['anna', ['sign', 'ours-1.network', '--key', 'nothing'], /there is no key/],
    ['anna', ['sign', 'other'], /you have already signed a different version 1/],
    ['stranger', ['sign', 'ours-1.network'], /is not a maintainer of the network ours/]
  ]
  for (const [who, args, said] of wrong) {
    const { code, stderr } = await run(who, ...args)
    t.is(code, 2, args.join(' '))
    t.regex(stderr, said, args.join(' '))
  }
})
