import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { Spending } from './spending.ts'

const HOUR_MS = 3_600_000
const CREDIT = 1_000_000

function household(t: ExecutionContext, limitMicro: number) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-spending-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const file = join(dir, 'agents.json')
  const costs = new Map<string, { micro: number; isOver: boolean }>()
  const open = (currency?: string) =>
    new Spending({
      file,
      limitMicro,
      currency,
      costOf: async ({ name, mostMicro }) => costs.get(name) ?? { micro: mostMicro, isOver: false }
    })
  const spend = async (name: string, requestedMicro?: number, at = open()) => {
    let price = 0
    const plan = { kind: 'job', units: 2, forMs: HOUR_MS, requestedMicro } as const
    await at.spend(plan, async ({ priceMicro }) => {
      price = priceMicro
      return { name }
    })
    return price
  }
  return { file, costs, open, spend }
}

test('a job gets a price at which its GPUs and its time cannot cost more than what was set aside', async (t) => {
  const { open, spend } = household(t, 4 * CREDIT)
  const price = await spend('j-1', 2 * CREDIT)
  t.true(price * 2 <= 2 * CREDIT, 'for two GPUs and an hour')
  t.true((await open().leftMicro()) >= 2 * CREDIT)
})

test('the limit holds for all servers together, also after a restart, and what was not used is free again', async (t) => {
  const { costs, open, spend } = household(t, 4 * CREDIT)
  await spend('j-1', 3 * CREDIT)
  await t.throwsAsync(spend('j-2', 2 * CREDIT, open()), {
    code: 'ERR_AGENT_LIMIT',
    message: /left of the agents' 24-hour budget of 4/
  })
  costs.set('j-1', { micro: CREDIT / 2, isOver: true })
  t.is(await open().leftMicro(), 3.5 * CREDIT)
  await spend('j-2', 2 * CREDIT)
  const all = await Promise.allSettled([1, 2, 3].map(async (each) => await spend(`j-at-once-${each}`, CREDIT)))
  t.is(all.filter(({ status }) => status === 'fulfilled').length, 1)
})

test('what could not be started costs nothing, and without anything left only free machines are used', async (t) => {
  const { open, spend } = household(t, CREDIT)
  const failing = open().spend({ kind: 'job', units: 1, forMs: HOUR_MS }, async () => {
    throw new Error('no such folder')
  })
  await t.throwsAsync(failing, { message: 'no such folder' })
  t.is(await open().leftMicro(), CREDIT)
  await spend('j-1', CREDIT)
  t.is(await spend('j-2'), 1, 'a millionth of a credit for an hour')
})

test('if nobody knows what was spent, nothing more is', async (t) => {
  const { file, spend } = household(t, CREDIT)
  writeFileSync(file, '{"expenses": [')
  await t.throwsAsync(spend('j-1'), { message: /is damaged/ })
})

test('budgets in credits and in a currency are counted apart', async (t) => {
  const { costs, open, spend } = household(t, 4_000_000)
  await spend('j-1', 3_000_000, open('USD'))
  costs.set('j-1', { micro: 3_000_000, isOver: true })
  t.deepEqual([await open().leftMicro(), await open('USD').leftMicro()], [4_000_000, 1_000_000])
  await t.throwsAsync(spend('j-2', 2_000_000, open('USD')), { message: /^2.00 USD exceed the 1.00 USD left/ })
})
