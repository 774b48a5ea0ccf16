import { spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { isOwnerOnly } from '../../../core/state/recoveries.ts'
import { loadOrCreateIdentity } from '../../../network/p2p/identity.ts'
import { backUp, PASSPHRASE } from '../../backup/_backups.ts'
import { MAIN, makePlace, swarm } from '../_harness.ts'

test.serial('a script backs a node up, restores it and confirms it', async (t) => {
  const { dir, dataDir, env } = makePlace(t)
  const { peer } = loadOrCreateIdentity(join(dataDir, 'identity.key'))
  const run = async (line: string, input = '') =>
    JSON.parse((await swarm([...line.split(' '), '--json'], { cwd: dir, env, input })).stdout)
  t.regex((await run('backup node.age')).error.hint, /--passphrase-file/)
  t.regex((await run('backup node.age --passphrase-file -', '\n')).error.message, /fewer than 10/)
  t.like(await run('backup node.age --passphrase-file -', PASSPHRASE), { peer, file: join(dir, 'node.age') })
  writeFileSync(join(dir, 'words'), `${PASSPHRASE}\r\n`)
  t.like(await run('restore node.age --passphrase-file words --data-dir new'), { peer, dataDir: join(dir, 'new') })
  t.regex((await run('friend confirm --data-dir new')).error.hint, /old node is off.*--yes/)
  t.true(isOwnerOnly(join(dir, 'new')))
  t.like(await run('friend confirm --yes --data-dir new'), { restored: true })
  t.false(isOwnerOnly(join(dir, 'new')))
})

const withMounts = spawnSync('unshare', ['--mount', 'true']).status === 0 ? test.serial : test.serial.skip

withMounts('a full disk is reported and left empty [needs root]', async (t) => {
  const { dir, dataDir, env } = makePlace(t)
  loadOrCreateIdentity(join(dataDir, 'identity.key'))
  writeFileSync(join(dataDir, 'large.bin'), randomBytes(3_000_000))
  await backUp(dataDir, join(dir, 'node.age'))
  for (const command of ['backup work/node.age', 'restore node.age --data-dir work']) {
    const script = `mount -t tmpfs -o size=1m none work && ! "$@" ${command} --passphrase-file - && ls -A work`
    const options = { cwd: dir, env, input: PASSPHRASE, encoding: 'utf8', timeout: 120_000 } as const
    const ended = spawnSync('unshare', ['--mount', 'sh', '-c', script, 'sh', process.execPath, MAIN], options)
    t.like(ended, { status: 0, stdout: '' })
    t.regex(ended.stderr, /^error: the disk of .* is full/m)
  }
})
