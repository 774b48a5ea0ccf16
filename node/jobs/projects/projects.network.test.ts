import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import type { SwarmNode } from '../node.ts'
import { type Stage, TestNetwork } from '../running/_network.ts'

const HOUR_MS = 3_600_000
const FRIENDS = { allow: 'friends' }
/** An allowance that every job exceeds. */
const SHORT_MS = 1

/**
 * Olga has a node that offers nothing, and two friends who take the jobs of friends alone. They check the limits of
 * running jobs only in `checkLimits`, because a timer would end some jobs and miss others.
 */
async function friends(t: ExecutionContext) {
  const stage: Stage = { program: async () => await delay(5 * SHORT_MS, 0) }
  const network = await TestNetwork.create(t, stage)
  const checks: Array<() => Promise<void>> = []
  const overrides = { takeProjectCheck: (check: () => Promise<void>) => void checks.push(check) }
  const checkLimits = async (): Promise<void> => {
    for (const check of checks) await check()
  }
  const anna = await network.start('anna', 'provider', overrides, FRIENDS)
  const ben = await network.start('ben', 'provider', overrides, FRIENDS)
  const olga = await network.start('olga', 'requester', {}, FRIENDS)
  for (const friend of [anna, ben]) await olga.people.join(friend.people.invite('olga', Date.now() + HOUR_MS))
  /** A fresh machine, which knows nothing but the key. */
  const fresh = async (name: string, key?: string): Promise<SwarmNode> =>
    await network.start(
      name,
      'requester',
      {},
      { bootstrap: '', ...(key === undefined ? {} : { projectKey: key, only: '' }) }
    )
  /** Why a job does not run, or how it ended. */
  const run = async (node: SwarmNode): Promise<string | undefined> => {
    const needs = { ...(await network.submission()).needs, nodes: 1 }
    const output = join(network.dir, `results-${node.peer}`)
    const asked = await network.submission(undefined, { needs, output, waitMs: 0 })
    const { outcome, funnel } = await node.wait((await node.submit(asked)).job)
    return outcome?.cause === 'no-provider' ? funnel.refusals[0]?.code : outcome?.cause
  }
  return { network, stage, anna, ben, olga, fresh, run, checkLimits }
}

test('fresh machines with the key of a project run jobs at the friends of its owner, until it is withdrawn', async (t) => {
  const { network, anna, ben, olga, fresh, run } = await friends(t)
  const key = olga.projects.add({ name: 'ci', unitMs: HOUR_MS, endsAt: Date.now() + HOUR_MS })
  const stranger = await network.start('stranger', 'requester')
  t.is(await run(stranger), 'not-allowed')
  const runners = await Promise.all(['runner-1', 'runner-2'].map(async (name) => await fresh(name, key)))
  t.deepEqual(await Promise.all(runners.map(run)), ['succeeded', 'succeeded'])
  const hosted = (
    await Promise.all([anna, ben].map(async (node) => await node.provider.history(0, Date.now() + 1)))
  ).flat()
  t.deepEqual(
    hosted.map(({ friend }) => friend),
    ['olga (ci)', 'olga (ci)']
  )

  t.deepEqual((await olga.projects.remove('ci')).untold, [])
  t.deepEqual(await Promise.all(runners.map(run)), ['not-allowed', 'not-allowed'])
  const late = await fresh('runner-3', key)
  t.is(await run(late), 'not-allowed')
  t.regex(
    (await late.status()).warnings.join(),
    /no machine takes jobs of the project ci: .*has revoked the project key/
  )
})

test('a project that has used up its hours gets no more, and a banned owner has no guests', async (t) => {
  const { anna, ben, olga, fresh, run } = await friends(t)
  const short = olga.projects.add({ name: 'short', unitMs: SHORT_MS, endsAt: Date.now() + HOUR_MS })
  // Friends know her by her key, so her own node need not run.
  await olga.close()
  const runner = await fresh('runner', short)
  t.true(ben.people.ban('olga').peers.includes(runner.peer), 'so that its jobs can be ended too')
  t.is(await run(runner), 'succeeded')
  t.is(await run(runner), 'not-allowed')
  t.is(await run(await fresh('next-runner', short)), 'not-allowed')
  t.deepEqual((await anna.provider.history(0, Date.now() + 1)).length, 1)
})

for (const [unitMs, cause] of [
  [HOUR_MS, 'succeeded'],
  [SHORT_MS, 'driver-lost']
] as const)
  test(`a job that runs while its provider checks an allowance of ${unitMs} ms ends with ${cause}`, async (t) => {
    const { stage, olga, fresh, run, checkLimits } = await friends(t)
    stage.program = async () => {
      await delay(5 * SHORT_MS)
      await checkLimits()
      return 0
    }
    const key = olga.projects.add({ name: 'ci', unitMs, endsAt: Date.now() + HOUR_MS })
    t.is(await run(await fresh('runner', key)), cause)
  })
