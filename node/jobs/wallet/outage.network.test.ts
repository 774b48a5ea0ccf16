import test from 'ava'
import { startFaultyEndpoint } from '../../core/chain/_endpoint.ts'
import { openPair } from './_wallets.ts'

test.serial(
  'a provider reports that it cannot read the chain, from its start until the endpoint is back',
  async (t) => {
    const { anvil, provider, channel } = await openPair(t)
    const { url, faults } = await startFaultyEndpoint(t, anvil)
    await provider.wallet.setup({ rpc: url })
    t.is(provider.wallet.info?.isChainUnreadable, undefined)
    await provider.wallet.upkeep()

    // One refusal holds back all calls for 16 s, which is longer than a call waits.
    Object.assign(faults, { rateLimits: { eth_chainId: 1 }, retryAfter: '16' })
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
