import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { startEndpoint } from '../../core/chain/_endpoint.ts'
import { DAY_MS, HOUR_MS } from '../../core/text/duration.ts'
import { openPair, PAYOUT } from './_wallets.ts'

const OTHER = '0xfB6916095ca1df60bB79Ce92cE3Ea74c37c5d359'

test.serial('a repeated deposit is made once, and a short wallet deposits what it has', async (t) => {
  const { anvil, payer, channel } = await openPair(t)
  await payer.restart()
  await payer.run({ type: 'fundChannel', channel, balanceMicro: 1_000_000 }, 'channelRead')
  t.is(await anvil.tokensOf(payer.address), 4_000_000)
  const failed = await payer.run({ type: 'fundChannel', channel, balanceMicro: 9_000_000 }, 'channelFailed')
  t.regex(JSON.stringify(failed), /send USDC on local to 0x/)
  t.like(await payer.wallet.view(), { balanceMicro: 0, channels: [{ peer: 'ben', unusedMicro: 5_000_000 }] })
})

test.serial('earnings are claimed at the start, daily and before a stop, and counted by month', async (t) => {
  const { anvil, provider, earn } = await openPair(t)
  earn(100_000)
  await provider.restart()
  t.is(await anvil.tokensOf(PAYOUT), 100_000)
  earn(250_000)
  provider.nowAt += 23 * HOUR_MS
  await provider.wallet.upkeep()
  t.is(await anvil.tokensOf(PAYOUT), 100_000)
  provider.nowAt += HOUR_MS
  await provider.wallet.upkeep()
  t.is(await anvil.tokensOf(PAYOUT), 250_000)
  earn(300_001)
  await provider.wallet.claimBeforeStop()
  t.is(await anvil.tokensOf(PAYOUT), 300_001)
  await provider.restart()
  t.deepEqual(provider.wallet.claims(), [
    { month: '2027-01', currency: 'TEST', claimedMicro: 100_000 },
    { month: '2027-02', currency: 'TEST', claimedMicro: 200_001 }
  ])
})

test.serial('an unwritable file prevents a deposit but no claim, which is counted once after a restart', async (t) => {
  const { anvil, payer, provider, channel, earn } = await openPair(t)
  const file = join(provider.dataDir, 'wallet.json')
  const before = readFileSync(file)
  for (const one of [file, join(payer.dataDir, 'wallet.json')]) {
    rmSync(one)
    mkdirSync(one)
  }
  await payer.run({ type: 'fundChannel', channel: { ...channel, provider: 'cy' }, balanceMicro: 5 }, 'channelFailed')
  t.is(await anvil.tokensOf(payer.address), 4_000_000)
  earn(100_000)
  t.like(await provider.wallet.claim(), { claimedMicro: 100_000, failures: [] })
  rmSync(file, { recursive: true })
  writeFileSync(file, before)
  await provider.restart()
  await provider.restart()
  t.like(provider.wallet.claims(), [{ claimedMicro: 100_000 }])
})

test.serial(
  'a withdrawal spares running jobs, completes by itself after a week, and leaves what is owed',
  async (t) => {
    const { anvil, payer, provider, channel, earn } = await openPair(t)
    earn(400_000)
    payer.isInUse = true
    t.regex(String((await payer.wallet.withdraw()).failures), /a job uses the deposit with ben/)
    payer.isInUse = false
    t.like(await payer.wallet.withdraw(), { returnedMicro: 0, pending: [{ unusedMicro: 600_000 }] })
    await payer.run({ type: 'fundChannel', channel, balanceMicro: 2_000_000 }, 'channelFailed')
    await anvil.skip(7 * DAY_MS - HOUR_MS)
    await payer.restart()
    t.is(await anvil.tokensOf(payer.address), 4_000_000)
    await anvil.skip(HOUR_MS)
    await payer.wallet.upkeep()
    t.is(await anvil.tokensOf(payer.address), 4_600_000)
    await provider.restart()
    t.is(await anvil.tokensOf(PAYOUT), 400_000)
    t.deepEqual((await payer.wallet.view()).channels, [])
    t.deepEqual(payer.wallet.claims(), [])
  }
)

test.serial('a provider claims at once when the payer tries to withdraw everything', async (t) => {
  const { anvil, payer, provider, channel, earn } = await openPair(t)
  earn(400_000)
  payer.outgoing = []
  await payer.wallet.withdraw()
  t.like(await provider.run({ type: 'readChannel', channel }, 'wallet:claimed'), { micro: 400_000 })
  earn(410_000)
  await provider.wallet.upkeep()
  t.is(await anvil.tokensOf(PAYOUT), 410_000)
  await anvil.skip(7 * DAY_MS)
  t.like(await payer.wallet.withdraw(), { returnedMicro: 590_000 })
})

test.serial('an owner is warned while the endpoint fails, and told at a stop by when to be back', async (t) => {
  const { anvil, provider, earn } = await openPair(t)
  let isDown = false
  const rpc = await startEndpoint(t, async (method, params, response) =>
    isDown ? void response.writeHead(403).end() : await anvil.call(method, ...params)
  )
  await provider.wallet.setup({ rpc: `${rpc}/secret-key` })
  await provider.wallet.upkeep()
  earn(400_000)
  isDown = true
  await provider.wallet.claimBeforeStop()
  const risk = '0.40 TEST is not claimed yet, and can be lost after 2027-02-07 12:00 UTC'
  t.like(provider.events.at(-1), { event: 'alert:raised' })
  t.regex(String(provider.events.at(-1)?.['text']), new RegExp(`^${risk}: start this node again.*RPC endpoint`))
  provider.nowAt += 3 * DAY_MS
  await provider.restart()
  t.is(provider.wallet.warnings.claimDue, risk)
  t.notRegex(JSON.stringify([provider.events, provider.wallet.warnings]), /secret-key/)
  isDown = false
  await provider.wallet.upkeep()
  t.deepEqual((await provider.wallet.view()).warnings, [])
  t.is(await anvil.tokensOf(PAYOUT), 400_000)
})

test.serial('without gas the owner is warned, and a claim that comes too late is reported', async (t) => {
  const { anvil, payer, provider, earn } = await openPair(t)
  earn(400_000)
  await anvil.call('anvil_setBalance', provider.address, '0x0')
  payer.outgoing = []
  await payer.wallet.withdraw()
  await provider.wallet.upkeep()
  t.regex(provider.wallet.warnings.lowGas ?? '', /needs ETH/)
  t.regex(provider.wallet.warnings.claimDue ?? '', /0.40 TEST is not claimed/)
  t.is((await provider.wallet.claim()).failures.length, 1)
  await anvil.skip(7 * DAY_MS)
  await payer.wallet.withdraw()
  await provider.wallet.upkeep()
  t.regex(String((await provider.wallet.view()).warnings), /0.40 TEST of earnings was withdrawn/)
})

test.serial('a deposit is refunded after an idle week, unless a lease needs it', async (t) => {
  const { anvil, payer, provider, earn } = await openPair(t)
  earn(400_000)
  await provider.wallet.claim()
  for (const [days, isInUse, tokens] of [
    [6, false, 4_000_000],
    [1, true, 4_000_000],
    [0, false, 4_600_000]
  ] as const) {
    Object.assign(provider, { isInUse, nowAt: provider.nowAt + days * DAY_MS })
    await provider.wallet.upkeep()
    t.is(await anvil.tokensOf(payer.address), tokens)
  }
})

test.serial('a copied node with a new identity refunds nothing', async (t) => {
  const { anvil, payer, provider, earn } = await openPair(t)
  earn(400_000)
  provider.self = 'copy'
  await provider.restart()
  provider.nowAt += 8 * DAY_MS
  await provider.wallet.upkeep()
  t.is(await anvil.tokensOf(payer.address), 4_000_000)
})

test.serial('earlier earnings still go to the earlier payout address', async (t) => {
  const { anvil, provider, earn } = await openPair(t)
  earn(400_000)
  await provider.wallet.setup({ payout: OTHER })
  await provider.wallet.claim()
  t.is(await anvil.tokensOf(PAYOUT), 400_000)
  t.is(provider.wallet.info?.payee?.receiver, OTHER.toLowerCase())
})

test.serial('send empties the wallet, and keeps the ETH while money is left', async (t) => {
  const { anvil, payer, earn } = await openPair(t)
  const send = async (amount: string, to = OTHER): Promise<unknown> => await payer.wallet.send({ to, amount })
  for (const amount of ['1', '1USD', '0TEST', '-1TEST', '', 'eth'])
    await t.throwsAsync(send(amount), { code: 'ERR_WALLET_REFUSED' })
  await t.throwsAsync(send('1TEST', OTHER.replace('59', '58')), { code: 'ERR_WALLET_REFUSED' })
  await t.throwsAsync(send('9TEST'), { code: 'ERR_CHAIN_NO_TOKENS' })
  t.like(await send('1.5TEST'), { sentMicro: 1_500_000 })
  await send('all')
  t.is(await anvil.tokensOf(OTHER), 4_000_000)
  await t.throwsAsync(send('eth'), { message: /needs its ETH/ })
  earn(1_000_000)
  await send('eth')
  t.true(Number(await anvil.call('eth_getBalance', OTHER, 'latest')) > 0.99e18)
})

test.serial('a claim whose payout failed is shown, and keeps the ETH in the wallet', async (t) => {
  const { anvil, provider, earn } = await openPair(t)
  let estimatesLeft = 1
  const rpc = await startEndpoint(t, async (method, params, response) =>
    method === 'eth_estimateGas' && estimatesLeft-- <= 0
      ? void response.writeHead(403).end()
      : await anvil.call(method, ...params)
  )
  await provider.wallet.setup({ rpc })
  await provider.wallet.upkeep()
  earn(400_000)
  await provider.wallet.claim()
  estimatesLeft = Infinity
  await provider.wallet.upkeep()
  t.regex(String((await provider.wallet.view()).warnings), /0.40 TEST is claimed but not paid out/)
  await t.throwsAsync(provider.wallet.send({ to: OTHER, amount: 'eth' }), { message: /needs its ETH/ })
  t.like(await provider.wallet.claim(), { claimedMicro: 0, paidOutMicro: 400_000 })
  t.is(await anvil.tokensOf(PAYOUT), 400_000)
})

test.serial('an unconfirmed transaction is shown', async (t) => {
  const { anvil, payer } = await openPair(t)
  const broadcast = Promise.withResolvers<void>()
  const rpc = await startEndpoint(t, async (method, params) => {
    const result = await anvil.call(method, ...params)
    if (method === 'eth_sendRawTransaction') broadcast.resolve()
    return result
  })
  await payer.wallet.setup({ rpc })
  await anvil.call('evm_setAutomine', false)
  const sent = payer.wallet.send({ to: OTHER, amount: '1TEST' })
  await broadcast.promise
  t.regex(String((await payer.wallet.view()).warnings), /unconfirmed/)
  await anvil.call('evm_mine')
  await sent
  t.deepEqual((await payer.wallet.view()).warnings, [])
})
