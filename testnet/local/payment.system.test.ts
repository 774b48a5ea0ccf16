/** Payment channels through real nodes, the CLI and a local chain. Each test builds on the balances of those before. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { responseJson } from '../../node/app/http/client.ts'
import { type Anvil, startAnvil } from '../../node/core/chain/_anvil.ts'
import { SETTLEMENT } from '../../node/core/chain/chains.ts'
import { addressOf, checksummed, newKey } from '../../node/core/chain/keys.ts'
import { forwardPort } from './_forward.ts'
import { TIMEOUT_MS } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import type { NodePlan } from './plan.ts'
import { until } from './process.ts'

const FUNDS_MICRO = 10_000_000
const PRICES_MICRO = [400_000, 1_234_567]
const DAY_MS = 86_400_000

const resources = new AsyncDisposableStack()
const payouts = PRICES_MICRO.map(() => checksummed(addressOf(newKey())))
let anvil: Anvil
let stage: Stage
let payer: string

function working(seconds: number): string {
  return `
import time
open('partial.txt', 'w').write('saved')
print('working', flush=True)
time.sleep(${seconds})
`
}

async function swarm(node: NodePlan, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await stage.swarm(node, ...args)
  if (code !== 0) throw new Error(`swarm ${args.join(' ')} exited with ${code}:\n${stdout}${stderr}`)
  return stdout
}

async function setUpWallet(node: NodePlan, micro: number, ...flags: string[]): Promise<string> {
  const server = await forwardPort(node.namespace, Number(new URL(anvil.url).port))
  resources.defer(() => void server.close())
  const json = await swarm(node, 'wallet', 'setup', '--chain', 'local', '--rpc', anvil.url, '--json', ...flags)
  const { address } = JSON.parse(json) as { address: string }
  await anvil.fund(address, micro)
  return address
}

/** The sum of a node's receipts, once all are countersigned. */
async function billedMicro(node: NodePlan): Promise<number> {
  const sum = async (): Promise<number | undefined> => {
    const { receipts } = await responseJson(stage.testnet.client(node).receipts.$get({ query: {} }))
    if (receipts.some(({ signed }) => signed !== 'both')) return undefined
    return receipts.reduce((total, { amountMicro }) => total + amountMicro, 0)
  }
  return await until(`the receipts of ${node.name} to be countersigned`, sum, TIMEOUT_MS)
}

async function expectPayoutsEqualReceipts(t: ExecutionContext): Promise<void> {
  let paidMicro = 0
  for (const provider of stage.providers) {
    const micro = await billedMicro(provider)
    await swarm(provider, 'wallet', 'claim')
    t.is(await anvil.tokensOf(payouts[provider.index]!), micro)
    paidMicro += micro
  }
  t.is(await billedMicro(stage.requester), paidMicro)
  t.is((await anvil.tokensOf(payer)) + (await anvil.tokensOf(SETTLEMENT)), FUNDS_MICRO - paidMicro)
}

if (!NEEDS.includes(':')) {
  ava.before(async () => {
    anvil = resources.adopt(await startAnvil(), ({ close }) => close())
    stage = resources.adopt(await Stage.up({ providers: 2, requesters: 1 }), (started) => started.down())
    payer = await setUpWallet(stage.requester, FUNDS_MICRO)
    for (const provider of stage.providers) {
      await setUpWallet(provider, 0, '--payout', payouts[provider.index]!)
      await swarm(provider, 'provider', 'set', '--price', `${PRICES_MICRO[provider.index]! / 1e6}TEST`)
    }
  })
  ava.after.always(async () => await resources.disposeAsync())
}

it(`${NEEDS} nothing is spent without a monthly limit, or by a dry run`, async (t) => {
  const refused = await stage.swarm(stage.requester, ...stage.program(working(0)))
  t.not(refused.code, 0)
  await swarm(stage.requester, 'limit', '5TEST')
  const plan = await stage.swarm(stage.requester, ...stage.program(working(0), ['--nodes', '2', '--dry-run']))
  t.regex(refused.stderr, /swarm limit/)
  t.regex(plan.stdout + plan.stderr, /0\.40 TEST/)
  t.is(await anvil.tokensOf(payer), FUNDS_MICRO)
})

it(`${NEEDS} a job on two providers leaves balances that equal its receipts`, async (t) => {
  // Longer than a lease lasts without vouchers.
  const run = stage.start(stage.requester, stage.program(working(62), ['--nodes', '2', '--yes']))
  const { code, stderr } = await run.ended
  t.is(code, 0, stderr)
  for (const { provider, unitMs, amountMicro, payment } of await stage.waitForReceipts(
    stage.requester,
    await run.job(),
    2
  )) {
    t.deepEqual(payment, { currency: 'TEST', chain: 'local' })
    t.true(unitMs > 60_000)
    t.is(amountMicro, Math.floor((PRICES_MICRO[stage.byPeer(provider).index]! * unitMs) / 3_600_000))
  }
  await expectPayoutsEqualReceipts(t)
  t.is(await anvil.call('eth_getTransactionCount', payer, 'latest'), '0x2', 'one deposit per provider')
})

it(`${NEEDS} a closed laptop ends the leases within a minute, and pays the rest when it is back`, async (t) => {
  const { requester, providers, testnet } = stage
  const job = await stage.submit(requester, working(3600), { nodes: 2 })
  await stage.waitForJobEvent(requester, job, 'payment:signed')
  await testnet.hang(requester)
  try {
    for (const provider of providers) await stage.waitForJobEvent(provider, job, 'lease:ended')
  } finally {
    testnet.signal(requester, 'SIGCONT')
  }
  const { outcome } = await stage.waitForEnd(requester, job)
  t.is(outcome?.cause, 'unpaid')
  for (const { unitMs, signedUnitMs } of await stage.waitForReceipts(requester, job, 2)) {
    t.log(`${unitMs - signedUnitMs} ms were unpaid`)
    t.true(unitMs - signedUnitMs <= 60_000)
  }
  await expectPayoutsEqualReceipts(t)
  t.is(await anvil.call('eth_getTransactionCount', payer, 'latest'), '0x2', 'the deposits are used again')
})

it(`${NEEDS} a job stops before the monthly limit, and its files are downloaded`, async (t) => {
  const provider = stage.providers[0]!
  // 126 s at this provider's price. A job needs two minutes to start.
  const limitMicro = (await billedMicro(stage.requester)) + 14_000
  await swarm(stage.requester, 'limit', `${limitMicro / 1e6}TEST`)
  const args = stage.program(working(3600), ['--yes'])
  const run = stage.start(stage.requester, args)
  const { code, stderr } = await run.ended
  t.is(code, 124)
  t.regex(stderr, /too little is left of the monthly limit/)
  t.is(readFileSync(join(args[args.indexOf('--output') + 1]!, provider.name, 'partial.txt'), 'utf8'), 'saved')
  await stage.waitForReceipts(stage.requester, await run.job(), 1)
  t.true((await billedMicro(stage.requester)) <= limitMicro)
})

it(`${NEEDS} after crashes, a withdrawal returns all but the receipts, and a late provider is still paid`, async (t) => {
  const { requester, providers, testnet } = stage
  // The last job is not claimed yet.
  const provider = providers[0]!
  await billedMicro(provider)
  for (const node of [provider, requester]) await testnet.kill(node)
  await testnet.start(requester)
  await swarm(requester, 'wallet', 'withdraw')
  await anvil.skip(7 * DAY_MS + 1000)
  await swarm(requester, 'wallet', 'withdraw')
  t.is(await anvil.tokensOf(payer), FUNDS_MICRO - (await billedMicro(requester)))
  await testnet.start(provider)
  await expectPayoutsEqualReceipts(t)
  t.is(await anvil.tokensOf(SETTLEMENT), 0)
  await stage.checkHistory(t)
})
