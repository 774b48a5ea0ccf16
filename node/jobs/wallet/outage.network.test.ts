import { join } from 'node:path'
import test from 'ava'
import { startEndpoint, startFaultyEndpoint } from '../../core/chain/_endpoint.ts'
import { CHAINS } from '../../core/chain/chains.ts'
import { ChainErrorCode } from '../../core/chain/errors.ts'
import { ChainClient } from '../../core/chain/index.ts'
import { DAY_MS } from '../../core/text/duration.ts'
import { openPair } from './_wallets.ts'
import { readKey } from './files.ts'

test.serial(
  'a provider reports that it cannot read the chain, from its start until the endpoint is back',
  async (t) => {
    const { anvil, provider, channel } = await openPair(t)
    const { url, faults } = await startFaultyEndpoint(t, anvil)
    await provider.wallet.setup({ rpc: url })
    t.is(provider.wallet.info?.isChainUnreadable, undefined)
    await provider.wallet.upkeep()

    // One refusal holds back all calls for 25 s, which is longer than a call waits.
    Object.assign(faults, { rateLimits: { eth_chainId: 1 }, retryAfter: '25' })
    await provider.restart()
    t.true(provider.wallet.info?.isChainUnreadable)
    t.regex(provider.wallet.warnings.noBids ?? '', /refused until this node can read local: the RPC endpoint/)
    t.deepEqual(await provider.next('wallet'), { type: 'wallet', wallet: provider.wallet.info })
    t.is(provider.wallet.info?.isChainUnreadable, undefined)
    t.is(provider.wallet.warnings.noBids, undefined)

    Object.assign(faults, { rateLimits: { eth_getBlockByNumber: 1 }, retryAfter: '300' })
    t.like(await provider.run({ type: 'readChannel', channel }, 'wallet'), { wallet: { isChainUnreadable: true } })
  }
)

test.serial('no lease counts on a deposit whose refund is still being sent', async (t) => {
  const { anvil, provider, channel, earn } = await openPair(t)
  const dropped = Promise.withResolvers<void>()
  let isDropping = false
  const rpc = await startEndpoint(t, async (method, params) => {
    if (!isDropping || method !== 'eth_sendRawTransaction') return await anvil.call(method, ...params)
    dropped.resolve()
    return '0x'
  })
  await provider.wallet.setup({ rpc })
  earn(400_000)
  await provider.wallet.claim()
  isDropping = true
  provider.nowAt += 8 * DAY_MS
  void provider.wallet.upkeep()
  await dropped.promise
  isDropping = false
  // The read comes before the upkeep at the start has completed the refund.
  const restarted = provider.restart()
  await provider.next('wallet')
  t.like(await provider.run({ type: 'readChannel', channel }, 'channelRead'), { funds: { balanceMicro: 400_000 } })
  await restarted
})

test.serial("a refund outlasts a Retry-After that is longer than the provider's calls wait", async (t) => {
  const { anvil, payer, provider } = await openPair(t)
  const { url, faults } = await startFaultyEndpoint(t, anvil)
  await provider.wallet.setup({ rpc: url })
  await provider.wallet.upkeep()
  Object.assign(faults, { rateLimits: { eth_estimateGas: 1 }, retryAfter: '16' })
  payer.askRefund = async (asked) => await provider.wallet.refund(asked)
  t.like(await payer.wallet.withdraw(), { returnedMicro: 1_000_000, pending: { length: 0 } })
})

test.serial('a withdrawal first completes a deposit that was dropped', async (t) => {
  const { anvil, payer, provider, channel } = await openPair(t)
  payer.askRefund = async (asked) => await provider.wallet.refund(asked)
  await payer.wallet.withdraw()
  const { url: rpcUrl, faults } = await startFaultyEndpoint(t, anvil)
  faults.drops = Infinity
  // This leaves the wallet's record as a deposit does that ran out of time.
  const transactionFile = join(payer.dataDir, 'wallet-transaction.json')
  const key = readKey(payer.dataDir)!
  const client = new ChainClient({ chain: CHAINS.local, rpcUrl, key, transactionFile, confirmMs: 100 })
  t.teardown(() => client.close())
  await t.throwsAsync(client.fund(channel, 2_000_000), { code: ChainErrorCode.pending })
  t.like(await payer.wallet.withdraw(), { returnedMicro: 2_000_000, failures: { length: 0 } })
  await payer.wallet.upkeep()
  t.is(await anvil.tokensOf(payer.address), 5_000_000)

  await t.throwsAsync(client.fund(channel, 2_000_000), { code: ChainErrorCode.pending })
  await anvil.call('anvil_setNextBlockBaseFeePerGas', '0x1000000000')
  await anvil.call('evm_mine')
  t.regex(String((await payer.wallet.withdraw()).failures), /is unconfirmed, and may still succeed/)
})
