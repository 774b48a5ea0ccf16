import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { startEndpoint } from '../../core/chain/_endpoint.ts'
import { DAY_MS } from '../../core/text/duration.ts'
import { openPair, PAYOUT, type Side } from './_wallets.ts'

/** Leaves only wallet.key. */
async function loseRecords(side: Side, rpc: string): Promise<void> {
  await side.wallet.close()
  rmSync(join(side.dataDir, 'wallet.json'))
  side.outgoing = []
  await side.restart()
  await side.wallet.setup({ chain: 'local', rpc })
}

function rangeOf(params: unknown[]): { first: number; blocks: number } {
  const { fromBlock, toBlock } = params[0] as { fromBlock: string; toBlock: string }
  return { first: Number(fromBlock), blocks: Number(toBlock) - Number(fromBlock) + 1 }
}

const ENDPOINTS = [
  { title: 'keeps old state and serves ten blocks', maxBlocks: 10, oldState: 'kept', mostRanges: 6 },
  { title: 'refuses old state', maxBlocks: 100, oldState: 'refused', mostRanges: 12 },
  { title: 'reports old state as empty', maxBlocks: 100, oldState: 'empty', mostRanges: 12 }
]

for (const { title, maxBlocks, oldState, mostRanges } of ENDPOINTS)
  test.serial(`the key alone gets every unit back through an endpoint that ${title}`, async (t) => {
    const { anvil, payer, provider, channel, earn } = await openPair(t)
    await anvil.call('anvil_mine', 150)
    await payer.run(
      { type: 'fundChannel', channel: { ...channel, provider: 'cy' }, balanceMicro: 70_000 },
      'channelRead'
    )
    await anvil.call('anvil_mine', 150)
    earn(400_000)
    const ranges = new Set<number>()
    const rpc = await startEndpoint(t, async (method, params) => {
      if (method === 'eth_getLogs') {
        if (rangeOf(params).blocks > maxBlocks) throw new Error(`range exceeds limit of ${maxBlocks}`)
        ranges.add(rangeOf(params).first)
      }
      const isOld = ['eth_getTransactionCount', 'eth_call'].includes(method) && Number(params[1]) < 200
      if (isOld && oldState === 'refused') throw new Error('missing trie node')
      if (isOld && oldState === 'empty') return method === 'eth_call' ? '0x' : '0x0'
      return await anvil.call(method, ...params)
    })
    await loseRecords(payer, rpc)
    t.like(await payer.wallet.view(), { channels: [{ unusedMicro: 1_000_000 }, { unusedMicro: 70_000 }] })
    t.true(ranges.size <= mostRanges, `${ranges.size} ranges`)
    const { pending, failures } = await payer.wallet.withdraw()
    t.deepEqual([pending.map(({ peer }) => peer.toLowerCase()), failures], [[provider.address, provider.address], []])
    await provider.wallet.upkeep()
    await anvil.skip(7 * DAY_MS)
    await payer.restart()
    t.deepEqual([await anvil.tokensOf(payer.address), await anvil.tokensOf(PAYOUT)], [4_600_000, 400_000])
  })

test.serial('an old backup catches up with a later top-up, channel and withdrawal by itself', async (t) => {
  const { anvil, payer, provider, channel, earn } = await openPair(t)
  const file = join(payer.dataDir, 'wallet.json')
  earn(1_000_000)
  await provider.wallet.claim()
  await payer.wallet.view()
  // Version 0.5.0 wrote only these.
  const { settings, channels, claims } = JSON.parse(readFileSync(file, 'utf8')) as Record<string, unknown>
  await payer.run({ type: 'fundChannel', channel, balanceMicro: 1_500_000 }, 'channelRead')
  await payer.run({ type: 'fundChannel', channel: { ...channel, provider: 'cy' }, balanceMicro: 70_000 }, 'channelRead')
  await payer.wallet.withdraw()
  await payer.wallet.close()
  writeFileSync(file, JSON.stringify({ settings, channels, claims }))
  await anvil.skip(7 * DAY_MS)
  await payer.restart()
  t.is(await anvil.tokensOf(payer.address), 4_000_000)
})

test.serial('an incomplete search is a failure, keeps the ETH, and resumes after a restart', async (t) => {
  const { anvil, payer } = await openPair(t)
  await anvil.call('anvil_mine', 300)
  await payer.wallet.send({ to: PAYOUT, amount: 'all' })
  let servedBelow = 0
  let lowest = Infinity
  const rpc = await startEndpoint(t, async (method, params) => {
    if (method === 'eth_getLogs') {
      const { first, blocks } = rangeOf(params)
      if (first + blocks > servedBelow) throw new Error('not on this plan')
      lowest = Math.min(lowest, first)
    }
    return await anvil.call(method, ...params)
  })
  await loseRecords(payer, rpc)
  t.regex(String((await payer.wallet.withdraw()).failures), /search .+ is incomplete .+not on this plan/)
  t.regex(String((await payer.wallet.view()).warnings), /incomplete/)
  await t.throwsAsync(payer.wallet.send({ to: PAYOUT, amount: 'eth' }), { message: /money may be left on local/ })
  servedBelow = 150
  t.like(await payer.wallet.withdraw(), { pending: [{ unusedMicro: 1_000_000 }], failures: { length: 1 } })
  await payer.wallet.close()
  servedBelow = Infinity
  lowest = Infinity
  await payer.restart()
  t.deepEqual((await payer.wallet.withdraw()).failures, [])
  t.true(lowest > 100)
})

test.serial('a wallet that was never restored needs no events', async (t) => {
  const { anvil, payer } = await openPair(t)
  const rpc = await startEndpoint(t, async (method, params) => {
    if (method === 'eth_getLogs') throw new Error('not on this plan')
    return await anvil.call(method, ...params)
  })
  await payer.wallet.setup({ rpc })
  await payer.restart()
  t.deepEqual((await payer.wallet.withdraw()).failures, [])
})

test.serial('a found channel counts once when a job names it, and a known peer refunds it at once', async (t) => {
  const { anvil, payer, provider, channel, earn } = await openPair(t)
  earn(400_000)
  await loseRecords(payer, anvil.url)
  payer.outgoing = [{ channel, signedMicro: 0, owedMicro: 0 }]
  payer.isInUse = true
  t.deepEqual(
    (await payer.wallet.view()).channels.map(({ peer }) => peer),
    ['ben']
  )
  payer.self = 'anna'
  payer.isInUse = false
  await loseRecords(payer, anvil.url)
  payer.peers = ['cy', 'ben']
  payer.askRefund = async (asked) => await provider.wallet.refund(asked)
  t.like(await payer.wallet.withdraw(), { returnedMicro: 600_000, refunds: [{ peer: 'ben' }] })
  t.deepEqual([await anvil.tokensOf(payer.address), await anvil.tokensOf(PAYOUT)], [4_600_000, 400_000])
})
