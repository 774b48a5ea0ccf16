import test from 'ava'
import { CHAINS } from '../../core/chain/chains.ts'
import { DAY_MS } from '../../core/text/duration.ts'
import { openPair, PAYOUT } from './_wallets.ts'

test.serial('a provider claims, refunds the rest at once, and the channel can be used again', async (t) => {
  const { anvil, payer, provider, channel, earn } = await openPair(t)
  earn(400_000)
  provider.isInUse = true
  payer.askRefund = async (asked) => {
    const answer = await provider.wallet.refund(asked)
    if (provider.isInUse) t.deepEqual([answer, await anvil.tokensOf(payer.address)], ['inUse', 4_000_000])
    provider.isInUse = false
    return answer
  }
  const { returnedMicro, refunds, pending, failures } = await payer.wallet.withdraw()
  t.deepEqual([returnedMicro, refunds, pending, failures], [600_000, [{ peer: 'ben', micro: 600_000 }], [], []])
  t.is(await anvil.tokensOf(payer.address), 4_600_000)
  t.is(await anvil.tokensOf(PAYOUT), 400_000)
  await payer.run({ type: 'fundChannel', channel, balanceMicro: 900_000 }, 'channelRead')
  t.like(await payer.wallet.view(), { balanceMicro: 4_100_000, channels: [{ unusedMicro: 500_000 }] })
})

test.serial('without a refund the withdrawal starts, and a later refund ends it', async (t) => {
  const { anvil, payer, provider, earn } = await openPair(t)
  earn(400_000)
  for (const [status, reason] of [
    ['offline', /offline/],
    ['refused', /refused/],
    ['capped', /daily cap/],
    ['failed', /could not send/]
  ] as const) {
    payer.askRefund = () => Promise.resolve(status)
    const withdrawn = await payer.wallet.withdraw()
    t.like(withdrawn, { returnedMicro: 0, pending: [{ unusedMicro: 600_000 }], refunds: [{ micro: 0 }] })
    t.regex(withdrawn.refunds?.[0]?.reason ?? '', reason)
  }
  // The chain counts, whatever the provider answers.
  payer.askRefund = async (asked) => await provider.wallet.refund(asked).then(() => 'refused')
  const { returnedMicro, pending } = await payer.wallet.withdraw()
  t.deepEqual([returnedMicro, pending], [600_000, []])
  t.is(await anvil.tokensOf(payer.address), 4_600_000)
})

test.serial("a request refunds no other peer's or wallet's channel, and costs no fee", async (t) => {
  const { anvil, payer, provider, channel } = await openPair(t)
  await provider.wallet.refund({ ...channel, requester: 'eve' })
  t.is(await provider.wallet.refund({ ...channel, authorizer: payer.address }), 'refused')
  const toStranger = { ...channel, receiver: payer.address }
  await payer.run({ type: 'fundChannel', channel: toStranger, balanceMicro: 1_000_000 }, 'channelRead')
  t.is(await provider.wallet.refund(toStranger), 'refused')
  t.is(await anvil.tokensOf(payer.address), 3_000_000)
  t.is(Number(await anvil.call('eth_getTransactionCount', provider.address, 'latest')), 0)
})

test.serial('a channel with an earlier payout address is claimed on request, even if nothing is left', async (t) => {
  const { anvil, payer, provider, earn } = await openPair(t)
  await provider.wallet.setup({ payout: '0xfB6916095ca1df60bB79Ce92cE3Ea74c37c5d359' })
  await provider.wallet.upkeep()
  earn(1_000_000)
  // As after a restore.
  payer.outgoing = []
  payer.askRefund = async (asked) => await provider.wallet.refund(asked)
  t.like(await payer.wallet.withdraw(), { returnedMicro: 0, pending: { length: 0 }, failures: { length: 0 } })
  t.is(await anvil.tokensOf(PAYOUT), 1_000_000)
})

test.serial('a refund for which nothing was signed does not count against the cap', async (t) => {
  const { anvil, payer, provider, channel } = await openPair(t)
  await anvil.call('anvil_setBalance', provider.address, '0x0')
  for (let tries = 0; tries < 30; tries++) t.is(await provider.wallet.refund(channel), 'failed')
  await anvil.fund(provider.address, 0)
  t.is(await provider.wallet.refund(channel), 'done')
  t.is(await anvil.tokensOf(payer.address), 5_000_000)
})

test.serial('fees that earnings do not cover are capped for a day, also across a restart', async (t) => {
  const { anvil, payer, provider, channel, earn } = await openPair(t)
  const gasWei = async (): Promise<bigint> =>
    BigInt(String(await anvil.call('eth_getBalance', provider.address, 'latest')))
  const beforeWei = await gasWei()
  let refunds = 0
  while (refunds < 100 && (await provider.wallet.refund(channel)) === 'done') {
    refunds += 1
    t.is(await anvil.tokensOf(payer.address), 5_000_000)
    await payer.run({ type: 'fundChannel', channel, balanceMicro: 1_000_000 }, 'channelRead')
  }
  t.true(refunds > 1 && refunds < 100)
  t.true(beforeWei - (await gasWei()) <= CHAINS.local.dailyRefundWei)
  await provider.restart()
  t.is(await provider.wallet.refund(channel), 'capped')

  await anvil.fund(payer.address, 20_000_000)
  await payer.run({ type: 'fundChannel', channel, balanceMicro: 11_000_000 }, 'channelRead')
  earn(10_000_000)
  t.is(await provider.wallet.refund(channel), 'done')
  // The same earnings do not pay for a second refund.
  await payer.run({ type: 'fundChannel', channel, balanceMicro: 11_000_000 }, 'channelRead')
  t.is(await provider.wallet.refund(channel), 'capped')
  provider.nowAt += DAY_MS
  t.is(await provider.wallet.refund(channel), 'done')
  t.deepEqual([await anvil.tokensOf(payer.address), await anvil.tokensOf(PAYOUT)], [15_000_000, 10_000_000])
})
