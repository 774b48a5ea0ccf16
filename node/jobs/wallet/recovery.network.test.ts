import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import test from 'ava'
import { startEndpoint } from '../../core/chain/_endpoint.ts'
import { DAY_MS } from '../../core/text/duration.ts'
import { openPair, PAYOUT, Side } from './_wallets.ts'

/** Leaves only wallet.key. */
async function loseRecords(side: Side, rpc: string): Promise<void> {
  await side.wallet.close()
  rmSync(join(side.dataDir, 'wallet.json'))
  side.outgoing = []
  await side.restart()
  await side.wallet.setup({ chain: 'local', rpc })
  await side.wallet.upkeep()
}

/** Repeats the request as the CLI does, since a busy machine needs more slices. */
async function withdrawAfterSearch({ wallet }: Side) {
  let withdrawn = await wallet.withdraw()
  for (let slices = 0; slices < 20 && withdrawn.leftBlocks !== undefined; slices++) withdrawn = await wallet.withdraw()
  return withdrawn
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
    const { pending, failures } = await withdrawAfterSearch(payer)
    t.like(await payer.wallet.view(), { channels: [{ unusedMicro: 1_000_000 }, { unusedMicro: 70_000 }] })
    t.true(ranges.size <= mostRanges, `${ranges.size} ranges`)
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
  // The other fields are optional.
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

test.serial('a withdrawal that began before the loss is shown with the amount that it returns', async (t) => {
  const { anvil, payer, earn } = await openPair(t)
  earn(400_000)
  await payer.wallet.withdraw()
  await loseRecords(payer, anvil.url)
  t.like(await payer.wallet.withdraw(), { pending: [{ unusedMicro: 600_000 }] })
  await anvil.skip(7 * DAY_MS)
  t.like(await payer.wallet.withdraw(), { returnedMicro: 600_000 })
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

test.serial('a key that replaces a new one does not inherit its complete search', async (t) => {
  const { anvil, payer } = await openPair(t)
  await anvil.call('anvil_mine', 100)
  const fresh = await Side.open(t)
  await fresh.wallet.setup({ chain: 'local', rpc: anvil.url })
  await fresh.wallet.upkeep()
  await fresh.wallet.close()
  copyFileSync(join(payer.dataDir, 'wallet.key'), join(fresh.dataDir, 'wallet.key'))
  await fresh.restart()
  t.like(await fresh.wallet.withdraw(), { pending: [{ unusedMicro: 1_000_000 }], failures: { length: 0 } })
})

test.serial('a rate limit narrows no range, and neither a view nor a claim waits for the search', async (t) => {
  const { anvil, payer } = await openPair(t)
  await anvil.call('anvil_mine', 300)
  const spans: number[] = []
  const asked = Promise.withResolvers<void>()
  const released = Promise.withResolvers<void>()
  const rpc = await startEndpoint(t, async (method, params, response) => {
    if (method !== 'eth_getLogs') return await anvil.call(method, ...params)
    spans.push(rangeOf(params).blocks)
    asked.resolve()
    await released.promise
    return void response.writeHead(429).end()
  })
  const restored = loseRecords(payer, rpc)
  await asked.promise
  t.regex(String((await payer.wallet.view()).warnings), /incomplete: `swarm wallet withdraw` continues it/)
  t.deepEqual((await payer.wallet.claim()).failures, [])
  t.is(spans.length, 1)
  released.resolve()
  await restored
  t.regex(String((await payer.wallet.view()).warnings), /incomplete .+HTTP 429/)
  t.is(new Set(spans).size, 1)
})

test.serial('a key that is copied in under a running node asks for a restart', async (t) => {
  const { anvil, payer } = await openPair(t)
  const fresh = await Side.open(t)
  await fresh.wallet.setup({ chain: 'local', rpc: anvil.url })
  copyFileSync(join(payer.dataDir, 'wallet.key'), join(fresh.dataDir, 'wallet.key'))
  await t.throwsAsync(fresh.wallet.withdraw(), { message: /wallet.key has changed.*restart/ })
  await t.throwsAsync(fresh.wallet.view(), { message: /wallet.key has changed/ })
})

test.serial('the search narrows a range that a gateway gives up on', async (t) => {
  const { anvil, payer } = await openPair(t)
  await anvil.call('anvil_mine', 150)
  const rpc = await startEndpoint(t, async (method, params, response) => {
    if (method === 'eth_getLogs' && rangeOf(params).blocks > 50) return void response.writeHead(504).end()
    return await anvil.call(method, ...params)
  })
  await loseRecords(payer, rpc)
  t.like(await withdrawAfterSearch(payer), { pending: { length: 1 }, failures: { length: 0 } })
})

test.serial('refused ranges count against a slice, and nothing is withdrawn before the last one', async (t) => {
  const { anvil, payer } = await openPair(t)
  await anvil.call('anvil_mine', 300)
  let slowRefusals = 0
  const rpc = await startEndpoint(t, async (method, params) => {
    if (method !== 'eth_getLogs' || slowRefusals === 0) return await anvil.call(method, ...params)
    slowRefusals--
    await setTimeout(5100)
    throw new Error('range too wide')
  })
  await payer.wallet.setup({ rpc })
  await payer.wallet.upkeep()
  // A copy of the wallet sends a transaction.
  const copy = await Side.open(t)
  copyFileSync(join(payer.dataDir, 'wallet.key'), join(copy.dataDir, 'wallet.key'))
  await copy.wallet.setup({ chain: 'local', rpc: anvil.url })
  await copy.wallet.send({ to: PAYOUT, amount: 'all' })
  await anvil.call('anvil_mine', 100)
  slowRefusals = 1
  t.like(await payer.wallet.withdraw(), { leftBlocks: 101, pending: { length: 0 }, failures: { length: 1 } })
  t.like(await withdrawAfterSearch(payer), { leftBlocks: undefined, pending: { length: 1 }, failures: { length: 0 } })
})

test.serial('a wallet that was never restored needs no events, even after an outage', async (t) => {
  const { anvil, payer, channel } = await openPair(t)
  const dropped = Promise.withResolvers<void>()
  let isDropping = true
  const rpc = await startEndpoint(t, async (method, params) => {
    if (method === 'eth_getLogs') throw new Error('not on this plan')
    if (!isDropping || method !== 'eth_sendRawTransaction') return await anvil.call(method, ...params)
    dropped.resolve()
    return '0x'
  })
  await payer.wallet.setup({ rpc })
  payer.wallet.handle({ type: 'fundChannel', channel, balanceMicro: 2_000_000 })
  await dropped.promise
  isDropping = false
  await payer.restart()
  t.like(await payer.wallet.withdraw(), { pending: [{ unusedMicro: 2_000_000 }], failures: { length: 0 } })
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
