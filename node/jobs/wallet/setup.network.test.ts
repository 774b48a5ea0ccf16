import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { startAnvil } from '../../core/chain/_anvil.ts'
import { CHAINS } from '../../core/chain/chains.ts'
import { openPair, PAYOUT, Side } from './_wallets.ts'

test.serial('bad settings are refused and save nothing', async (t) => {
  const { url: rpc, close } = await startAnvil()
  t.teardown(close)
  const side = await Side.open(t)
  await t.throwsAsync(side.wallet.view(), { message: /no wallet/ })
  for (const [asked, message] of [
    [{ rpc }, /--chain/],
    [{ chain: 'constructor', rpc }, /--chain/],
    [{ chain: 'local' }, /--rpc/],
    [{ chain: 'local', rpc: rpc.replace('http', 'ws') }, /--rpc/],
    [{ chain: 'base', rpc }, /--real-money/],
    [{ chain: 'base-sepolia', rpc }, /serves chain 31337/],
    [{ chain: 'local', rpc, payout: PAYOUT.toLowerCase() }, /not valid/]
  ] as const)
    await t.throwsAsync(side.wallet.setup(asked), { message })
  t.deepEqual(readdirSync(side.dataDir), [])

  const { address } = await side.wallet.setup({ chain: 'local', rpc, realMoney: true })
  for (const name of ['wallet.key', 'wallet.json']) t.is(statSync(join(side.dataDir, name)).mode & 0o777, 0o600)
  await t.throwsAsync(side.wallet.setup({ payout: address }), { message: /own address/ })
  await t.throwsAsync(side.wallet.setup({ chain: 'base', rpc }), { message: /--real-money/ })
  side.isEphemeral = true
  await side.restart()
  await t.throwsAsync(side.wallet.setup({}), { message: /project key/ })
})

test.serial('a damaged or missing file turns the wallet off, and never leads to a new key', async (t) => {
  const { anvil, provider, channel } = await openPair(t)
  const { address } = provider
  const setup = async (): Promise<unknown> => await provider.wallet.setup({ chain: 'local', rpc: anvil.url })
  const damages: Array<[string, (good: string) => string | undefined]> = [
    ['wallet.key', () => undefined],
    ['wallet.key', () => ''],
    ['wallet.key', (good) => `0x${good[2] === '1' ? '2' : '1'}${good.slice(3)}`],
    ['wallet.json', () => '{}'],
    ['wallet.json', (good) => good.slice(0, -20)],
    ['wallet.json', (good) => good.replace(PAYOUT, PAYOUT.replace('6053', '6054'))]
  ]
  for (const [name, damage] of damages) {
    const file = join(provider.dataDir, name)
    const good = readFileSync(file, 'utf8')
    const bad = damage(good)
    if (bad === undefined) rmSync(file)
    else writeFileSync(file, bad)
    await provider.restart()
    t.is(provider.wallet.info, undefined)
    t.true(provider.wallet.damage?.includes(name))
    t.throws(() => provider.wallet.claims(), { code: 'ERR_WALLET_DAMAGED' })
    await provider.run({ type: 'readChannel', channel }, 'channelFailed')
    await t.throwsAsync(setup())
    writeFileSync(file, good)
  }
  rmSync(join(provider.dataDir, 'wallet.json'))
  await setup()
  t.is(provider.address, address)
  t.is(provider.wallet.damage, undefined)
})

test.serial('the wallet does not leave a chain with a running job or with real money', async (t) => {
  const { anvil, payer, provider, channel: old } = await openPair(t)
  // A second local chain poses as Base.
  const base = await startAnvil()
  t.teardown(base.close)
  const token = CHAINS.base.token.address
  await base.call('anvil_setChainId', CHAINS.base.id)
  await base.call('anvil_setCode', token, await base.call('eth_getCode', CHAINS.local.token.address, 'latest'))
  await base.skip(0)
  const real = { chain: 'base', rpc: base.url, realMoney: true }
  payer.isInUse = true
  await t.throwsAsync(payer.wallet.setup(real), { message: /a job is being paid on local/ })
  t.like(await provider.wallet.setup(real), { currency: 'USD', payout: undefined, channels: [] })
  await provider.run({ type: 'readChannel', channel: old }, 'channelFailed')
  const from = provider.address
  await base.call('anvil_impersonateAccount', from)
  await base.call('anvil_setBalance', from, '0xffffffffffffffff')
  const mint = `0x40c10f19${provider.address.slice(2).padStart(64, '0')}${'1'.padStart(64, '0')}`
  await base.call('eth_sendTransactionSync', { from, to: token, data: mint })
  await t.throwsAsync(provider.wallet.setup({ chain: 'local', rpc: anvil.url }), { message: /money is left on base/ })
})
