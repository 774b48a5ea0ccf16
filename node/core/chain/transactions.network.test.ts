import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { Channel } from '../../../protocol/payment/channel.ts'
import { startAnvil } from './_anvil.ts'
import { type Faults, startEndpoint, startFaultyEndpoint } from './_endpoint.ts'
import { CHAINS } from './chains.ts'
import { ChainErrorCode } from './errors.ts'
import { addressOf, ChainClient, type ChainClientOptions, newKey } from './index.ts'

const START_MICRO = 5_000_000
const PENDING = { code: ChainErrorCode.pending }

async function setUp(t: ExecutionContext) {
  const anvil = await startAnvil()
  t.teardown(anvil.close)
  const directory = mkdtempSync(join(tmpdir(), 'swarm-transactions-'))
  t.teardown(() => rmSync(directory, { recursive: true }))
  const transactionFile = join(directory, 'last.json')
  const { url, faults, transactions } = await startFaultyEndpoint(t, anvil)
  const key = newKey()
  const payer = addressOf(key)
  const receiver = addressOf(newKey())
  await anvil.fund(payer, START_MICRO)
  const channel: Channel = { chain: 'local', requester: 'anna', provider: 'ben', payer, receiver, authorizer: receiver }
  /** Each client stands for one start of the node. */
  const start = (options: Partial<ChainClientOptions> = {}): ChainClient => {
    const client = new ChainClient({ chain: CHAINS.local, rpcUrl: url, key, transactionFile, ...options })
    t.teardown(() => client.close())
    return client
  }
  const spent = async (): Promise<number> => START_MICRO - (await anvil.tokensOf(payer))
  const signed = (): number => new Set(transactions).size
  return { anvil, faults, transactions, channel, receiver, transactionFile, start, spent, signed }
}

test.serial('deposits and transfers outlast faults, and each is signed once', async (t) => {
  const { faults, channel, receiver, start, spent, signed } = await setUp(t)
  const client = start()
  const cases: Array<() => Partial<Faults>> = [
    () => ({ rateLimits: { eth_estimateGas: 1, eth_sendRawTransaction: 1 } }),
    () => ({ drops: 1 }),
    () => ({ lostResponses: 1 })
  ]
  for (const [index, faultsOf] of cases.entries()) {
    Object.assign(faults, faultsOf())
    t.like(await client.fund(channel, 100 * (index + 1)), { micro: 100 })
    Object.assign(faults, faultsOf())
    t.like(await client.sendTokens(receiver, 7), { micro: 7 })
  }
  t.is(await spent(), 321)
  t.is(signed(), 6)
})

test.serial('a refused transaction is sent again, and the refusal is named meanwhile', async (t) => {
  const { anvil, channel, start, spent } = await setUp(t)
  const refused: unknown[] = []
  const rpcUrl = await startEndpoint(t, async (method, params) => {
    if (method === 'eth_sendRawTransaction' && refused.push(params[0]) <= 2) throw new Error('txpool is full')
    return await anvil.call(method, ...params)
  })
  await t.throwsAsync(start({ rpcUrl, confirmMs: 100 }).fund(channel, 100), { ...PENDING, message: /txpool is full/ })
  await start({ rpcUrl }).fund(channel, 100)
  t.is(await spent(), 100)
  t.is(new Set(refused).size, 1)
})

test.serial('no second deposit is signed while the first is dropped, or hidden by a lagging server', async (t) => {
  const { faults, channel, start, spent, signed } = await setUp(t)
  faults.drops = 2
  for (const micro of [100, 200]) await t.throwsAsync(start({ confirmMs: 100 }).fund(channel, micro), PENDING)
  t.true(await start().isPending())
  await start().resend()
  t.is(await spent(), 100)
  faults.lagBlocks = 1
  // Also after a restart, and not only once.
  const restarted = start()
  await t.throwsAsync(restarted.fund(channel, 100), { message: /went back/ })
  await t.throwsAsync(restarted.read(channel), { message: /went back/ })
  faults.lagBlocks = 0
  t.is(await start().fund(channel, 100), undefined)
  t.is(signed(), 1)
})

test.serial('a transfer that is confirmed after its command has failed is not repeated by mistake', async (t) => {
  const { faults, receiver, start, spent, signed } = await setUp(t)
  faults.drops = 2
  for (let tries = 0; tries < 2; tries++)
    await t.throwsAsync(start({ confirmMs: 100 }).sendTokens(receiver, 7), PENDING)
  await start().resend()
  await t.throwsAsync(start().sendTokens(receiver, 7), { message: /nothing more was sent.* transfer 0x\w{64}/ })
  t.is(await spent(), 7)
  t.is(signed(), 1)
  await start().sendTokens(receiver, 7)
  t.is(await spent(), 14)
})

test.serial('a transaction that cannot get into a block is replaced, and then never takes effect', async (t) => {
  const { anvil, faults, channel, transactionFile, start, spent } = await setUp(t)
  const saved = () => JSON.parse(readFileSync(transactionFile, 'utf8')) as { signed: { bytes: string } }
  const causes: Array<() => unknown> = [
    () => writeFileSync(transactionFile, JSON.stringify({ signed: { ...saved().signed, signedAt: 0 } })),
    async () => {
      await anvil.call('anvil_setNextBlockBaseFeePerGas', '0x100000000')
      await anvil.call('evm_mine')
    }
  ]
  for (const [index, cause] of causes.entries()) {
    faults.drops = 1
    await t.throwsAsync(start({ confirmMs: 100 }).fund(channel, 1000), PENDING)
    const { bytes } = saved().signed
    await cause()
    await start({ confirmMs: 2500 }).fund(channel, index + 1)
    await t.throwsAsync(anvil.call('eth_sendRawTransaction', bytes), { message: /nonce too low/ })
    t.is(await spent(), index + 1)
  }
})

test.serial('a withdrawal whose fee has become too low holds up only its channel, and is sent again', async (t) => {
  const { anvil, faults, transactions, channel, start, signed } = await setUp(t)
  const client = start()
  await client.fund(channel, 1000)
  faults.drops = Infinity
  await t.throwsAsync(start({ confirmMs: 100 }).startWithdrawal(channel), PENDING)
  const setBaseFee = async (wei: string): Promise<void> => {
    await anvil.call('anvil_setNextBlockBaseFeePerGas', wei)
    await anvil.call('evm_mine')
  }
  await setBaseFee('0x100000000')
  await client.resendOutflow({ ...channel, provider: 'cy' })
  const sends = transactions.length
  await t.throwsAsync(client.resendOutflow(channel), { ...PENDING, message: /fee has risen/ })
  await t.throwsAsync(client.resend(), PENDING)
  t.is(transactions.length, sends + 2)
  faults.drops = 0
  await setBaseFee('0x1')
  await client.resendOutflow(channel)
  t.not((await client.read(channel)).withdrawableAt, undefined)
  t.is(signed(), 2)
})

test.serial('a transfer is not sent unless it was saved', async (t) => {
  const { receiver, transactionFile, start, signed } = await setUp(t)
  const unwritable = join(transactionFile, 'missing', 'last.json')
  writeFileSync(transactionFile, '')
  await t.throwsAsync(start({ transactionFile: unwritable }).sendTokens(receiver, 7), { code: 'ENOTDIR' })
  t.is(signed(), 0)
})
