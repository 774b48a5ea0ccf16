/** The commands of managed networks, with real nodes. */
import { existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { until } from '../../../network/p2p/_net.ts'
import { machine } from './_machine.ts'

test.serial('a lab invites and removes, and a join that fails changes nothing', async (t) => {
  const anna = machine(t, 'anna')
  const ben = machine(t, 'ben')
  const eve = machine(t, 'eve')
  const { stderr: made } = await anna.run('network', 'new', 'lab')
  const keyFile = join(anna.dir, 'swarm-lab-recovery.key')
  t.true(made.includes(`the recovery key is in ${keyFile}`), made)
  t.is(statSync(keyFile).mode & 0o777, 0o600)
  t.like(await anna.json('network'), {
    kind: 'managed',
    invitation: undefined,
    membership: { name: 'anna', isAdmin: true }
  })

  const invitation = (await anna.run('network', 'invite', 'Ben')).stdout.trim()
  t.like(await ben.json('join', invitation), { kind: 'managed', membership: { role: 'member', name: 'ben' } })
  t.like(await ben.json('join', invitation), { membership: { role: 'member' } }, 'repeating it is harmless')

  const stopped = await eve.run('join', invitation)
  t.like(stopped, { code: 120 })
  t.regex(stopped.stderr, /was used by another machine/)
  t.like(await eve.json('network'), { network: 'swarm', running: false, others: [] })
  await eve.json('network', 'new', 'club', '--shared-secret')
  t.like(await eve.run('join', invitation), { code: 120 })
  t.like(await eve.json('network'), { network: 'club', running: true, others: [] })

  await anna.run('network', 'invite', 'carl')
  const { stdout: table } = await ben.run('network', 'members')
  t.regex(table, /\nanna +admin +anna-pc .*\nben +member +ben-pc .* anna\ncarl +invited +until /)
  t.regex((await ben.run('network', 'remove', 'anna')).stderr, /no admin of lab; ask anna/)

  await anna.run('network', 'limit', '--gpus', '2', '--max-time', '2d')
  await anna.run('network', 'limit', 'carl', '--gpus', 'none')
  t.regex((await ben.run('network', 'limit')).stdout, /\neach member +2 +2d\ncarl +no limit +2d\n/)
  t.regex((await ben.run('network', 'audit')).stdout, / anna +limited +carl: no GPU limit/)
  t.like(await ben.json('provider'), { networkMaxTermMs: 172_800_000 })

  t.regex((await anna.run('network', 'remove', 'ben')).stderr, /^removed ben, with 1 machine; to undo: /)
  await until(async () => /anna removed this machine from lab/.test((await ben.run('status')).stderr), 'ben says so')
  t.regex((await anna.run('network', 'members', '--all')).stdout, /\nben +removed /)
  t.like(await anna.json('network', 'remove', 'ben', '--undo'), { machines: [{ name: 'ben' }] })
  await until(async () => (await ben.json('status')).membership.role === 'member', 'ben is back', 60_000)

  const wrongKey = await ben.run('network', 'admin', 'add', 'ben', '--key', join(ben.workDir, 'train.py'))
  t.regex(wrongKey.stderr, /not a complete recovery key/)
  await ben.run('network', 'admin', 'add', 'ben', '--key', keyFile)
  t.regex((await ben.run('network', 'admin', 'remove', 'anna', '--key', keyFile)).stderr, /stay valid[^]* admitted ben/)
  t.like(await anna.json('status'), { membership: { role: 'member', isAdmin: false } })
  const [, secret = ''] = /swarm-recovery-(\w+)/.exec(readFileSync(keyFile, 'utf8')) ?? []
  for (const file of ['events.ndjson', 'node.log', 'members.json'])
    t.false(readFileSync(join(ben.dataDir, file), 'utf8').includes(secret), file)
})

test.serial('commands take and show the names of members', async (t) => {
  const anna = machine(t, 'anna')
  const ben = machine(t, 'ben')
  t.regex((await anna.run('provider', 'set', '--allow', 'member:ben')).stderr, /only a running node/)
  await anna.json('network', 'new', 'lab')
  await ben.json('join', (await anna.json('network', 'invite', 'ben')).invitation)
  t.regex((await anna.run('machines')).stdout, /member:ben/)
  t.regex((await ben.run('network', 'audit')).stdout, /anna +admitted +anna .*\n.*anna +admitted +ben /)
  t.regex((await anna.run('provider', 'set', '--allow', 'member:bne')).stderr, /no member is named bne/)
  t.regex((await anna.run('provider', 'set', '--allow', 'member:Ben')).stderr, /\nmember:ben\n/)
  t.regex((await anna.run('provider', 'set', '--disallow', 'member:bne')).stderr, /is not in the list/)
  t.regex((await anna.run('ban', 'member:ben')).stderr, /^member:ben can no longer run jobs here/)
  t.like(await anna.json('unban', 'member:ben'), { name: 'member:ben' })

  t.is((await anna.run('network', 'members')).stderr, '')
  await ben.run('stop')
  for (const command of ['members', 'audit']) {
    t.regex((await anna.run('network', command)).stderr, /reaches no other member, so its list may be outdated/)
    t.like(await anna.json('network', command), { mayBeOutdated: true })
  }
})

test.serial('a new identity key says that it is no member, and that the old one still is', async (t) => {
  const anna = machine(t, 'anna')
  await anna.json('network', 'new', 'lab')
  const { peer } = await anna.json('status')
  await anna.run('stop')
  const { stderr } = await anna.run('key', 'new')
  t.regex(stderr, new RegExp(`only the old key is a member of lab.*swarm network remove ${peer}`))
})

test.serial('an upgrade needs a yes from its admin, and its ID on the other machines', async (t) => {
  const anna = machine(t, 'anna')
  const ben = machine(t, 'ben')
  const eve = machine(t, 'eve')
  const { invitation } = await anna.json('network', 'new', 'lab', '--shared-secret')
  for (const each of [ben, eve]) await each.json('join', invitation)
  const keyFile = join(anna.dir, 'lab.key')
  const flags = ['--key', keyFile, '--member', 'ben=ben-pc', '--without', 'eve-pc']
  const unconfirmed = await anna.run('network', 'upgrade', ...flags)
  t.regex(unconfirmed.stderr, /\nben +ben-pc [^]*cannot reach members that join later\n.*needs your confirmation/)
  t.notRegex(unconfirmed.stderr, /eve-pc/)
  t.false(existsSync(keyFile) || existsSync(join(anna.dataDir, 'members.json')))

  const { pid } = await anna.json('status')
  const { id } = await anna.json('network', 'upgrade', ...flags, '--yes')
  t.like(await anna.json('network', 'upgrade', ...flags, '--yes'), { id, keyFile }, 'a repeat names the key again')
  t.like(await anna.json('status'), { pid, membership: { id } })
  t.like(await anna.json('network'), { invitation: undefined })
  t.regex((await anna.run('network', 'members')).stdout, /\nben +member, enforces nothing /)
  const unnamed = await ben.run('network', 'upgrade', '--yes')
  t.regex(unnamed.stderr, new RegExp(`upgraded already: ${id}, by "anna"`))
  t.like(await ben.json('network', 'upgrade', id, '--yes'), { id, name: 'ben' })
  await until(async () => (await eve.json('status')).connectedPeers === 0, 'eve is disconnected')
  t.like(await ben.json('join', invitation), { kind: 'managed' }, 'the old invitation does not undo it')
})

test.serial('--discard says who returns, and changes nothing without a yes', async (t) => {
  const anna = machine(t, 'anna')
  const ben = machine(t, 'ben')
  const { keyFile } = await anna.json('network', 'new', 'lab')
  await ben.json('join', (await anna.json('network', 'invite', 'ben')).invitation)
  await ben.json('network', 'admin', 'add', 'ben', '--key', keyFile)
  const eve = machine(t, 'eve')
  await eve.json('join', (await ben.json('network', 'invite', 'eve')).invitation)
  await anna.json('network', 'remove', 'eve')

  const drop = ['network', 'admin', 'remove', 'anna', '--key', keyFile, '--discard', '1h']
  t.regex(
    (await ben.run(...drop)).stderr,
    /^eve's .* was removed, and becomes a member again\n.*needs your confirmation/
  )
  t.like(await anna.json('status'), { membership: { isAdmin: true } })
  t.like(await ben.json(...drop, '--yes'), { returning: [{ name: 'eve' }], leaving: [] })
})
