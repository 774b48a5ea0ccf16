/**
 * Opens the data folders of two nodes of release 0.5.0. Ann has run four paid jobs on Olga's machine. Two are billed by
 * statement, and the first of them is marked as paid. Two went through a payment channel, and Olga has claimed the first.
 * `printed/chain.json` is the state of their local chain, on which Ann began with 10 TEST.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { type Anvil, startAnvil } from '../../../core/chain/_anvil.ts'
import { isNodeFileName } from '../../../core/state/node-files.ts'
import { unpackOld } from '../../../jobs/_released.ts'
import { answered, openOld, printed } from '../_released.ts'
import { callOperation } from '../client.ts'

const NAMES = ['ann', 'olga']
const FUNDS_MICRO = 10_000_000
const WITHDRAWAL_MS = 8 * 86_400_000

async function unpack(t: ExecutionContext): Promise<{ dir: string; anvil: Anvil }> {
  const dir = await unpackOld(t, '0.5.0')
  const anvil = await startAnvil()
  t.teardown(anvil.close)
  await anvil.call('anvil_loadState', answered(dir, 'chain'))
  // The chain listens on another port now.
  for (const file of NAMES.map((name) => join(dir, name, 'wallet.json')))
    writeFileSync(file, readFileSync(file, 'utf8').replace(/http:\/\/127\.0\.0\.1:\d+/, anvil.url))
  return { dir, anvil }
}

async function open(t: ExecutionContext, dir: string, name: string) {
  const { socket } = await openOld(t, '0.5.0', join(dir, name))
  return async (operation: string, request = {}): Promise<unknown> => await callOperation(socket, operation, request)
}

/** A provider claims its vouchers soon after it starts, which changes these amounts. */
function withoutClaims(dir: string, name: string) {
  return JSON.parse(printed(dir, `${name}.json`), (field, value) => (field.includes('claimed') ? undefined : value))
}

for (const name of NAMES)
  test(`${name}'s node of 0.5.0 keeps its paid jobs, receipts, limit, earnings and channel`, async (t) => {
    const { dir } = await unpack(t)
    const unknown = readdirSync(join(dir, name)).filter((file) => !isNodeFileName(file))
    t.deepEqual(unknown, [], 'store/node-files.ts has to list these, so that they are never uploaded')
    const call = await open(t, dir, name)
    for (const path of ['jobs', 'receipts', 'limit', 'earnings', 'people', 'provider/history'])
      t.like(await call(`GET /v1/${path}`), withoutClaims(dir, `${name}-${path.replace('/', '-')}`), path)
    const { address, balanceMicro, channels } = withoutClaims(dir, `${name}-wallet`)
    t.like(await call('GET /v1/wallet'), { address, balanceMicro, channels })
  })

test('a statement of 0.5.0 is still valid, and what was marked as paid is not billed again', async (t) => {
  const { dir } = await unpack(t)
  const olga = await open(t, dir, 'olga')
  const ann = await open(t, dir, 'ann')
  const statement = answered(dir, 'open-statement')
  t.like(await olga('GET /v1/statement', { query: { who: 'ann' } }), statement)
  t.like(await ann('POST /v1/statement/check', { body: statement }), { valid: true })
  t.like(await ann('POST /v1/statement/check', { body: answered(dir, 'paid-statement') }), { valid: false })
})

test('a voucher of 0.5.0 is claimed, and the rest of the deposit is withdrawn', async (t) => {
  const { dir, anvil } = await unpack(t)
  const { payout, channels } = answered(dir, 'olga-wallet')
  const earnedMicro = channels[0].claimedMicro + channels[0].unclaimedMicro
  t.true((await anvil.tokensOf(payout)) < earnedMicro)
  const olga = await open(t, dir, 'olga')
  await olga('POST /v1/wallet/claim', { body: {} })
  t.is(await anvil.tokensOf(payout), earnedMicro)

  const ann = await open(t, dir, 'ann')
  await ann('POST /v1/wallet/withdraw', { body: {} })
  await anvil.skip(WITHDRAWAL_MS)
  await ann('POST /v1/wallet/withdraw', { body: {} })
  t.is(await anvil.tokensOf(answered(dir, 'ann-wallet').address), FUNDS_MICRO - earnedMicro)
})
