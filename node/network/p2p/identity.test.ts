import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { peerIdFromString } from '@libp2p/peer-id'
import test from 'ava'
import { execa } from 'execa'
import { restrictKeyFile, createIdentity, createVerify, loadOrCreateIdentity } from './identity.ts'

const folder = mkdtempSync(join(tmpdir(), 'swarm-identity-'))
test.after.always(() => rmSync(folder, { recursive: true }))

test('a signature is verified with the peer id alone, with the same result as in libp2p', async (t) => {
  const identity = createIdentity()
  const data = new TextEncoder().encode('data')
  const signature = identity.sign(data)
  const verify = createVerify()
  t.true(verify(identity.peer, data, signature))
  t.true(await peerIdFromString(identity.peer).publicKey?.verify(data, signature))
  t.false(verify(identity.peer, new TextEncoder().encode('datb'), signature))
  t.false(verify(createIdentity().peer, data, signature))
  t.false(verify('nonsense', data, signature))
  t.false(verify('QmYyQSo1c1Ym7orWxLYvCrM2EmxFTANf8wXmmE7DWjhx5N', data, signature), 'an RSA id contains no key')
  t.false(verify(identity.peer, data, signature.subarray(1)))
})

test('the key is created once, with mode 0600, and read again', async (t) => {
  const file = join(folder, 'deep', 'identity.key')
  const [a, b] = await Promise.all([peerOfProcess(file), peerOfProcess(file)])
  t.is(a, b, 'two simultaneous starts use one key')
  t.is(loadOrCreateIdentity(file).peer, a)
  t.is(statSync(file).mode & 0o777, 0o600)
  t.deepEqual(readdirSync(join(folder, 'deep')), ['identity.key'])
})

test('the error for a damaged key says what to do', (t) => {
  const file = join(folder, 'bad.key')
  writeFileSync(file, 'not a key')
  const error = t.throws(() => loadOrCreateIdentity(file))
  t.like(error, { code: 'ERR_IDENTITY' })
  t.regex(error?.message ?? '', /bad\.key.*move it away/)
})

test('a key whose public half does not follow from its private half is refused', (t) => {
  const file = join(folder, 'changed.key')
  loadOrCreateIdentity(file)
  writeFileSync(file, readFileSync(file).fill('X', 12, 16))
  t.throws(() => loadOrCreateIdentity(file), { code: 'ERR_IDENTITY', message: /damaged/ })
})

test('a key that other users could read is taken back from them, and its owner is told', (t) => {
  const file = join(folder, 'open.key')
  loadOrCreateIdentity(file)
  t.is(restrictKeyFile(file), undefined)
  chmodSync(file, 0o644)
  t.regex(restrictKeyFile(file) ?? '', /swarm key new/)
  t.is(statSync(file).mode & 0o777, 0o600)
})

test('the same seed gives the same peer', async (t) => {
  const seed = new Uint8Array(32).fill(7)
  t.is(createIdentity(seed).peer, createIdentity(seed).peer)
})

/** The peer that another process finds in the file, or creates there. */
async function peerOfProcess(file: string): Promise<string> {
  const source = new URL('identity.ts', import.meta.url).href
  const program = `import { loadOrCreateIdentity } from '${source}'; console.log(loadOrCreateIdentity(process.argv[1]).peer)`
  const { stdout } = await execa(process.execPath, ['--input-type=module', '--eval', program, file])
  return stdout
}
