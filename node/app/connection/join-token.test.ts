import { chmodSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { listConfig, loadConfig } from '../../core/config/index.ts'
import { type Membership, readMembership, saveMembership } from '../../core/config/membership.ts'
import { writeToken } from '../../jobs/tokens/token.ts'
import { canSwitchUser } from '../../machine/privileged/host/_other-user.ts'
import { selectFiles } from '../backup/contents.ts'
import { processOutput } from '../terminal/output.ts'
import { takeJoinToken } from './join-token.ts'

const peer = '12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA'
const addrs = [`/ip4/127.0.0.1/tcp/4101/p2p/${peer}`]
const key = 'k'.repeat(16)
const TOKEN = writeToken({ network: 'lab', peer, addrs, key })

function setUp(t: ExecutionContext) {
  // Not TMPDIR, which other users may be unable to enter.
  const folder = mkdtempSync('/tmp/swarm-join-')
  t.teardown(() => rmSync(folder, { recursive: true }))
  const dataDir = join(folder, 'node')
  const take = (env: NodeJS.ProcessEnv) => takeJoinToken(loadConfig({ dataDir }, env), env, processOutput(false).err)
  return { folder, dataDir, take }
}

test('a token chooses the network of later starts, and is in no variable, setting or backup', async (t) => {
  const { dataDir, take } = setUp(t)
  const env = { SWARM_JOIN_TOKEN: TOKEN }
  t.true(await take(env))
  t.deepEqual(Object.keys(env), [])
  const loaded = loadConfig({ dataDir }, {})
  t.like(loaded.config, { network: 'lab', bootstrap: addrs })
  t.notRegex(JSON.stringify(listConfig(loaded)), new RegExp(`${key}|${TOKEN}`))
  t.deepEqual(await selectFiles({ dataDir, peer, ownBlobs: new Set(), without: [], warnings: [] }), [])
  t.false(await take({ SWARM_JOIN_TOKEN: TOKEN }))
  saveMembership(dataDir, { ...(readMembership(dataDir) as Membership), key: undefined, pass: 'refused' })
  t.true(await take({ SWARM_JOIN_TOKEN: TOKEN }))
})

test('bad input is refused without printing or saving the token', async (t) => {
  const { folder, dataDir, take } = setUp(t)
  const file = join(folder, 'token')
  writeFileSync(file, `${TOKEN}\n`)
  for (const path of [folder, file]) chmodSync(path, 0o755)
  for (const [env, message] of [
    [{ SWARM_JOIN_TOKEN: TOKEN.slice(0, -1) }, /incomplete or mistyped/],
    [{ SWARM_JOIN_TOKEN: TOKEN, SWARM_NETWORK: 'other' }, /for the network lab/],
    [{ SWARM_JOIN_TOKEN: TOKEN, SWARM_JOIN_TOKEN_FILE: file }, /both/],
    [{ SWARM_JOIN_TOKEN_FILE: TOKEN }, /path of a file/],
    [{ SWARM_JOIN_TOKEN_FILE: `${file}-missing` }, /cannot be read/],
    [{ SWARM_JOIN_TOKEN_FILE: file }, /jobs could read/]
  ] as const) {
    const error = await t.throwsAsync(take({ ...env }), { message })
    t.false(error.message.includes(TOKEN.slice(0, 40)))
  }
  t.is(readMembership(dataDir), undefined)
  chmodSync(file, 0o600)
  t.true(await take({ SWARM_JOIN_TOKEN_FILE: file }))
  rmSync(file)
  t.false(await take({ SWARM_JOIN_TOKEN_FILE: file }))
})

const asRoot = canSwitchUser() ? test : test.skip

asRoot('[needs root] a pod without root reads a secret as Kubernetes mounts it', async (t) => {
  const { folder, dataDir } = setUp(t)
  const file = join(folder, 'token')
  chmodSync(folder, 0o1777)
  writeFileSync(join(folder, '..data'), TOKEN, { mode: 0o400 })
  symlinkSync('..data', file)
  const program = `
    import { loadConfig } from '../../core/config/index.ts'
    import { takeJoinToken } from './join-token.ts'
    process.setuid(65534)
    const env = { SWARM_JOIN_TOKEN_FILE: process.argv[1], SWARM_SANDBOX: 'auto' }
    await takeJoinToken(loadConfig({ dataDir: process.argv[2] }, env), env)`
  const take = () =>
    execa(process.execPath, ['--input-type=module', '-e', program, file, dataDir], { cwd: import.meta.dirname })
  await t.throwsAsync(take, { message: /fsGroup/ })
  chmodSync(file, 0o644)
  await take()
  t.is(readMembership(dataDir)?.owner, peer)
})
