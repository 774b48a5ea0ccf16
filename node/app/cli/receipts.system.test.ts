/** `swarm receipts` as a child process, with and without a node double. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { sealEnvelope } from '../../../protocol/messages/envelope.ts'
import { createIdentity } from '../../network/p2p/identity.ts'
import { RECEIPT, setUp } from './_ended-job.ts'
import { type Ended, makePlace, swarm } from './_harness.ts'

test('receipts as CSV are quoted if needed, and have no text that a spreadsheet would run as a formula', async (t) => {
  const { run } = await setUp(t)
  const lines = (await run('receipts', '--csv')).stdout.trimEnd().split('\n')
  t.regex(lines[0] ?? '', /^id,role,job,attempt,/)
  t.regex(lines[1] ?? '', /^r1,requester,.*,1970-01-01T00:00:01\.000Z,.*,833,succeeded,both,'=1\+1,,,$/)
})

test('receipts verify reads the output of receipts --json, and ends with 125 for an invalid receipt', async (t) => {
  const { run, place } = await setUp(t)
  const good = join(place.dir, 'good.json')
  writeFileSync(good, (await run('receipts', '--json')).stdout)
  const fine = await run('receipts', 'verify', good)
  t.is(fine.code, 0, fine.stderr)
  t.regex(fine.stdout, /^valid/)
  const bad = join(place.dir, 'bad.json')
  writeFileSync(bad, JSON.stringify({ envelope: 'AQI=' }))
  const wrong = await run('receipts', 'verify', bad)
  t.is(wrong.code, 125)
  t.regex(wrong.stdout, /^INVALID.*\n +too short/)
  writeFileSync(bad, '{}')
  t.is((await run('receipts', 'verify', bad)).code, 2)
  t.is((await run('receipts', 'verify', join(place.dir, 'none'))).code, 2)
})

test('receipts verify works without a node, and finds fields that differ from the signed ones', async (t) => {
  const { dir, workDir, env } = makePlace(t)
  const { peer, sign } = createIdentity()
  const { role: _, id: __, signed: ___, dispute: ____, bytes: _____, ...fields } = RECEIPT
  const body = { type: 'usageReceipt' as const, ...fields, provider: peer, epoch: 7 }
  const envelope = Buffer.from(
    sealEnvelope({ from: peer, issuedAt: 1, expiresAt: 2, body }, { network: 'swarm', sign })
  ).toString('base64')
  const file = join(dir, 'receipt.json')
  const verify = async (unitMs: number): Promise<Ended> => {
    writeFileSync(file, JSON.stringify({ unitMs, envelope }))
    return await swarm(['receipts', 'verify', file], { cwd: workDir, env: { ...env, SWARM_NETWORK: 'swarm' } })
  }
  const sound = await verify(12_000)
  t.is(sound.code, 0, sound.stderr + sound.stdout)
  const edited = await verify(99)
  t.is(edited.code, 125)
  t.regex(edited.stdout, /^INVALID.*\n +unitMs: the file says 99, but 12000 was signed/)
})
