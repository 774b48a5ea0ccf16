import { setTimeout as delay } from 'node:timers/promises'
import test from 'ava'
import { systemClock } from '../../core/clock.ts'
import { clockWarnings } from '../../network/clocks.ts'
import type { SwarmNode } from '../node.ts'
import { needs, TestNetwork } from './_network.ts'

const HOUR = 3_600_000

/** Waits until a node says something about clocks. */
async function said(node: SwarmNode, about: RegExp): Promise<string> {
  for (;;) {
    const found = (await node.status()).warnings.find((warning) => about.test(warning))
    if (found !== undefined) return found
    await delay(50)
  }
}

for (const [what, shiftMs] of [
  ['an hour ahead', HOUR],
  ['an hour behind', -HOUR]
] as const) {
  test(`a requester whose clock is ${what} finds nobody, and both sides say whose clock is off`, async (t) => {
    const network = await TestNetwork.create(t, { program: async () => 0 })
    const providers = [await network.start('one', 'provider'), await network.start('two', 'provider')]
    const clock = { ...systemClock, wallMs: () => Date.now() + shiftMs }
    const requester = await network.start('asker', 'requester', { clock })
    const { job } = await requester.submit(
      await network.submission(undefined, { needs: { ...needs, nodes: 1 }, waitMs: 0, times: {} })
    )
    t.like(await requester.wait(job), { outcome: { cause: 'no-provider' } })
    await said(requester, /^this machine's clock is /)
    // The difference gets more exact with each message, so both have to be of the same moment.
    const { clock: view, warnings } = await requester.status()
    const [own = ''] = clockWarnings(view!)
    t.regex(own, /^this machine's clock is (1 h|59 min)/)
    t.regex(own, shiftMs > 0 ? / ahead, as 2 of 2 peers agree/ : / behind, as 2 of 2 peers agree/)
    t.true(warnings.includes(own))
    t.true(Math.abs((view?.aheadMs ?? 0) - shiftMs) < 10_000)
    for (const provider of providers) t.regex(await said(provider, /clock/), new RegExp(requester.peer))
  })
}

for (const [who, byMs] of [
  ['asker', 2 * HOUR],
  ['asker', -2 * HOUR],
  ['one', 2 * HOUR],
  ['one', -2 * HOUR]
] as const) {
  test(`a running job succeeds if the clock of ${who} jumps by ${byMs / HOUR} h`, async (t) => {
    let shiftMs = 0
    const clock = { ...systemClock, wallMs: () => Date.now() + shiftMs }
    const program = async (): Promise<number> => {
      shiftMs = byMs
      return 0
    }
    const network = await TestNetwork.create(t, { program })
    await network.start('one', 'provider', who === 'one' ? { clock } : {})
    await network.start('two', 'provider')
    const requester = await network.start('asker', 'requester', who === 'asker' ? { clock } : {})
    const { job } = await requester.submit(await network.submission())
    t.like(await requester.wait(job), { outcome: { cause: 'succeeded' } })
    const result = await requester.result(job)
    t.deepEqual(
      result.providers.map(({ missing }) => missing),
      [false, false]
    )
  })
}
