import test, { type ExecutionContext } from 'ava'
import type { Channel, IncomingChannel } from '../../../protocol/payment/channel.ts'
import { startAnvil } from './_anvil.ts'
import { type Handler, startEndpoint } from './_endpoint.ts'
import { CHAINS, COLLECTOR, SETTLEMENT } from './chains.ts'
import { ChainErrorCode } from './errors.ts'
import { addressOf, ChainClient, type ChainClientOptions, newKey, voucherSigner } from './index.ts'

const DAY_MS = 86_400_000
const chain = CHAINS.local

async function setUp(t: ExecutionContext) {
  const anvil = await startAnvil()
  t.teardown(anvil.close)
  const key = newKey()
  const open = (options: Partial<ChainClientOptions> = {}): ChainClient => {
    const client = new ChainClient({ chain, rpcUrl: anvil.url, key, ...options })
    t.teardown(() => client.close())
    return client
  }
  const payer = open()
  const provider = open({ key: newKey() })
  const receiver = addressOf(newKey())
  await anvil.fund(payer.address, 5_000_000)
  await anvil.fund(provider.address, 0)
  const channel: Channel = {
    chain: 'local',
    requester: 'anna',
    provider: 'ben',
    payer: payer.address,
    receiver,
    authorizer: provider.address
  }
  const earned = (earnedMicro: number, signed = earnedMicro): IncomingChannel => ({
    channel,
    earnedMicro,
    voucher: voucherSigner(chain, key).sign(channel, signed)!
  })
  /** An endpoint that forwards all other methods to anvil. */
  const intercept = async (name: string, handle: Handler): Promise<string> =>
    await startEndpoint(t, (method, params, response) =>
      method === name ? handle(method, params, response) : anvil.call(method, ...params)
    )
  return { anvil, open, payer, provider, receiver, channel, earned, intercept }
}

test.serial('a deposit, a claim and a refund each move their exact amount once', async (t) => {
  const { anvil, payer, provider, receiver, channel, earned } = await setUp(t)
  const deposits = await Promise.all([1_500_000, 1_500_000, 2_000_000].map((micro) => payer.fund(channel, micro)))
  t.deepEqual(
    deposits.map((sent) => sent?.micro),
    [1_500_000, undefined, 500_000]
  )
  t.deepEqual(await payer.balances(), {
    tokenMicro: 3_000_000,
    gasWei: 10n ** 18n - deposits[0]!.feeWei - deposits[2]!.feeWei
  })
  t.like(await provider.read({ ...channel, requester: 'carl' }), { balanceMicro: 0 })
  t.like(await provider.claim(earned(400_001, 450_000)), { micro: 400_001 })
  t.is(await provider.claim(earned(400_001, 450_000)), undefined)
  t.deepEqual(await provider.read(channel), { balanceMicro: 2_000_000, claimedMicro: 400_001 })
  t.is(await provider.unsettledMicro(receiver), 400_001)
  await provider.settle(receiver)
  t.is(await provider.settle(receiver), undefined)
  await provider.refund(channel, 400_003)
  t.is(await provider.refund(channel, 400_003), undefined)
  const holders = [payer.address, provider.address, receiver, SETTLEMENT]
  t.deepEqual(await Promise.all(holders.map(anvil.tokensOf)), [4_599_997, 0, 400_001, 2])
})

test.serial('a channel can be funded again after a full refund', async (t) => {
  const { payer, provider, channel } = await setUp(t)
  await payer.fund(channel, 100)
  await payer.startWithdrawal(channel)
  await provider.refund(channel, 0)
  await payer.fund(channel, 100)
  t.deepEqual(await payer.read(channel), { balanceMicro: 100, claimedMicro: 0 })
})

test.serial('only the provider claims, and at most what was signed and deposited', async (t) => {
  const { payer, provider, channel, earned } = await setUp(t)
  await payer.fund(channel, 1000)
  const raised = { ...earned(900), voucher: { ...earned(100).voucher, totalMicro: 900 } }
  await t.throwsAsync(provider.claim(raised), { code: ChainErrorCode.refused })
  await t.throwsAsync(payer.claim(earned(100)), { code: ChainErrorCode.refused })
  t.like(await provider.claim(earned(900, 100)), { micro: 100 })
  t.like(await provider.claim(earned(5000)), { micro: 900 })
})

test.serial('a withdrawal takes a week, and leaves only what was claimed by then', async (t) => {
  const { anvil, payer, provider, channel, earned } = await setUp(t)
  await payer.fund(channel, 2_000_000)
  await payer.startWithdrawal(channel)
  t.is(await payer.startWithdrawal(channel), undefined)
  t.is((await provider.read(channel)).withdrawableAt, (await payer.nowMs()) + 7 * DAY_MS)
  await anvil.skip(6.9 * DAY_MS)
  t.is(await payer.finishWithdrawal(channel), undefined)
  await provider.claim(earned(400_000))
  await anvil.skip(0.2 * DAY_MS)
  t.like(await payer.finishWithdrawal(channel), { micro: 1_600_000 })
  t.is(await anvil.tokensOf(payer.address), 4_600_000)
  t.is(await provider.claim(earned(500_000)), undefined)
})

test.serial('a deposit that is pending across restarts is made once', async (t) => {
  const { anvil, open, payer, channel } = await setUp(t)
  await anvil.call('evm_setAutomine', false)
  for (let restarts = 0; restarts < 3; restarts++)
    await t.throwsAsync(open({ confirmMs: 100 }).fund(channel, 1_000_000), { code: ChainErrorCode.pending })
  t.like(await anvil.call('txpool_status'), { pending: '0x1', queued: '0x0' })
  const last = payer.fund(channel, 1_000_000)
  await anvil.call('evm_mine')
  t.is(await last, undefined)
  t.is(await anvil.tokensOf(payer.address), 4_000_000)
})

test.serial('a transfer that is retried while it is pending is made once', async (t) => {
  const { anvil, open, channel, intercept } = await setUp(t)
  await anvil.call('evm_setAutomine', false)
  for (let tries = 0; tries < 2; tries++)
    await t.throwsAsync(open({ confirmMs: 100 }).sendTokens(channel.receiver, 7), { code: ChainErrorCode.pending })
  const rpcUrl = await intercept('eth_getTransactionCount', async (method, params) => {
    await anvil.call('evm_mine')
    await anvil.call('evm_setAutomine', true)
    return await anvil.call(method, ...params)
  })
  await t.throwsAsync(open({ rpcUrl }).sendTokens(channel.receiver, 7), { message: /nothing more was sent/ })
  t.is(await anvil.tokensOf(channel.receiver), 7)
})

test.serial('an endpoint that lags behind causes no second deposit', async (t) => {
  const { anvil, open, payer, channel, intercept } = await setUp(t)
  const old = await anvil.call('eth_getBlockByNumber', 'latest', false)
  await payer.fund(channel, 1_000_000)
  const rpcUrl = await intercept('eth_getBlockByNumber', () => old)
  await t.throwsAsync(open({ rpcUrl, confirmMs: 100 }).fund(channel, 1_000_000))
  t.is(await anvil.tokensOf(payer.address), 4_000_000)
})

test.serial('a read waits for the block of the last transaction', async (t) => {
  const { anvil, open, channel, intercept } = await setUp(t)
  const old = await anvil.call('eth_getBlockByNumber', 'latest', false)
  const stale = [old, old]
  const client = open({
    rpcUrl: await intercept('eth_getBlockByNumber', (method, params) => stale.pop() ?? anvil.call(method, ...params))
  })
  await client.fund(channel, 7)
  t.like(await client.read(channel), { balanceMicro: 7 })
})

test.serial('a transfer whose response is lost succeeds once', async (t) => {
  const { anvil, open, receiver, intercept } = await setUp(t)
  const rpcUrl = await intercept('eth_sendRawTransaction', async (method, params, response) => {
    await anvil.call(method, ...params)
    response.destroy()
  })
  t.like(await open({ rpcUrl }).sendTokens(receiver, 7), { micro: 7 })
  t.is(await anvil.tokensOf(receiver), 7)
})

test.serial('a transaction that reverts in its block is an error', async (t) => {
  const { open, payer, channel, intercept } = await setUp(t)
  await payer.fund(channel, 100)
  const rpcUrl = await intercept('eth_estimateGas', () => '0x30000')
  await t.throwsAsync(open({ rpcUrl }).refund(channel, 0), { message: /^transaction 0x\w{64} on local reverted/ })
})

test.serial('nothing is sent without tokens, without gas, or above the fee cap', async (t) => {
  const { anvil, open, payer, channel, intercept } = await setUp(t)
  await t.throwsAsync(payer.fund(channel, 5_000_001), { message: /has 5.00 TEST and needs 5.000001 TEST: send USDC/ })
  const rpcUrl = await intercept('eth_maxPriorityFeePerGas', () => '0x10000000000')
  await t.throwsAsync(open({ rpcUrl }).fund(channel, 1), { message: /above the cap of 0.01 ETH/ })
  for (const wei of ['0x0', '0x1000']) {
    await anvil.call('anvil_setBalance', payer.address, wei)
    await t.throwsAsync(payer.fund(channel, 1), { code: ChainErrorCode.noGas, message: /has 0 ETH/ })
  }
  t.is(await anvil.call('eth_getTransactionCount', payer.address, 'pending'), '0x0')
})

test.serial('a wallet can be emptied', async (t) => {
  const { payer, receiver } = await setUp(t)
  await payer.sendTokens(receiver, 'all')
  await payer.sendEther(receiver)
  const { tokenMicro, gasWei } = await payer.balances(receiver)
  t.is(tokenMicro, 5_000_000)
  t.true(gasWei > 999n * 10n ** 15n)
  t.is(await payer.sendTokens(receiver, 'all'), undefined)
  t.is(await payer.sendEther(receiver), undefined)
})

test.serial('another chain, a stalled chain, an empty result and a missing contract are errors', async (t) => {
  const { anvil, open, payer, channel, intercept } = await setUp(t)
  await t.throwsAsync(open({ chain: CHAINS.base }).balances(), { message: /chain 31337, but base is chain 8453/ })
  await t.throwsAsync(payer.fund({ ...channel, chain: 'base' }, 1), { code: ChainErrorCode.wrongChain })
  const rpcUrl = await intercept('eth_getBlockByNumber', () => ({ number: '0x1', timestamp: '0x1' }))
  await t.throwsAsync(open({ rpcUrl, chain: { ...chain, name: 'base' } }).check(), { message: /over an hour old/ })
  const timestamp = `0x${Math.floor(Date.now() / 1000 - 600).toString(16)}`
  const lagging = await intercept('eth_getBlockByNumber', () => ({ number: '0x1', timestamp, baseFeePerGas: '0x1' }))
  const { finder } = open({ rpcUrl: lagging, chain: { ...chain, name: 'base' } })
  await t.throwsAsync(finder.head(), { message: /over five minutes old/ })
  await t.throwsAsync(open({ rpcUrl: await intercept('eth_call', () => '0x') }).read(channel), { message: /malformed/ })
  await anvil.call('anvil_setCode', COLLECTOR, '0x')
  await t.throwsAsync(open().check(), { message: /has no contract at 0x4020806/ })
})
