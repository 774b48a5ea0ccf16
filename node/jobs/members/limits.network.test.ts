import test, { type ExecutionContext } from 'ava'
import { DEFAULT_TERM_MS } from '../../../protocol/limits.ts'
import type { UnitOffer } from '../../../protocol/messages/messages.ts'
import { swarmVersion } from '../../core/installation.ts'
import { until } from '../../network/p2p/_net.ts'
import type { JobSubmission } from '../job.ts'
import type { SwarmNode } from '../node.ts'
import { Scene } from '../projects/_deputies.ts'
import { needs, unit } from '../running/_network.ts'
import { areConnected, type Lab } from './_lab.ts'

const HOUR_MS = 3_600_000
const GPUS: UnitOffer[] = [0, 1].map((index) => ({
  ...unit,
  unit: `gpu:${index}`,
  model: 'a100',
  vramMib: 40_960,
  memoryGb: 40
}))

function asking(count: number, termMs = needs.termMs): Pick<JobSubmission, 'needs'> {
  return { needs: { ...needs, nodes: 1, termMs, gpus: { count, models: [], minMemoryGb: 0, maxMemoryGb: 0 } } }
}

/** Anna is the admin. She and Carl have a provider with two GPUs each, and Olga has a laptop. */
async function openLab(t: ExecutionContext): Promise<{ scene: Scene; lab: Lab; carl: SwarmNode }> {
  const versions = { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch: 'x64' }
  const scene = await Scene.create(t, 'managed', 'requester', { settings: { units: GPUS, diskMib: 10_000, versions } })
  const carl = await scene.add('carl')
  await until(() => scene.olga.managed.roll?.members.has(carl.peer) === true, 'olga knows carl')
  return { scene, lab: scene.lab as Lab, carl }
}

test.serial("a person's GPUs count over her machines and her deputy, at every provider", async (t) => {
  const { scene, lab, carl } = await openLab(t)
  const { anna, olga } = scene
  await t.throwsAsync(olga.memberAdmin.setLimits({ gpus: 8 }), { message: /no admin/ })
  await t.throwsAsync(anna.memberAdmin.setLimits({ name: 'olag', gpus: 8 }), { message: /no member is named olag/ })
  t.like(await anna.memberAdmin.setLimits({ gpus: 1 }), { gpus: 1, confirmed: 2, unconfirmed: [] })
  t.is(await scene.run(olga, { ...asking(2), waitMs: HOUR_MS }), 'limit')
  t.is(await scene.run(carl, asking(2)), 'succeeded', 'on his own machine')

  const desk = await lab.join('olga', 'requester', 'desk')
  const deputy = await scene.startDeputy()
  for (const [holder, other] of [
    [olga, desk],
    [olga, deputy],
    [deputy, olga]
  ] as const) {
    const first = await scene.occupy(holder, { ...asking(1), only: anna.peer, waitMs: HOUR_MS })
    const second = await scene.submit(other, { ...asking(1), only: carl.peer, waitMs: HOUR_MS })
    await until(() => other.job(second)?.waiting !== undefined, 'the second job waits')
    t.regex(other.job(second)?.waiting?.why ?? '', /your limit of 1 GPU at a time/)
    if (other === desk)
      t.like((await desk.machines.queue()).jobs, [{ state: 'running' }, { own: { job: second }, isLimited: true }])
    first.finish()
    t.like(await other.wait(second), { outcome: { cause: 'succeeded' } })
    await holder.wait(first.job)
  }
})

test.serial('an exception starts a waiting job, and is in the audit', async (t) => {
  const { scene } = await openLab(t)
  const { anna, olga } = scene
  await anna.memberAdmin.setLimits({ gpus: 2 })
  const first = await scene.occupy(olga, asking(2))
  const second = await scene.submit(olga, { ...asking(1), waitMs: HOUR_MS })
  await until(() => olga.job(second)?.waiting?.queue?.gpuLimit === 2, 'the second job waits')
  await anna.memberAdmin.setLimits({ name: 'Olga', gpus: 'none' })
  t.like(await olga.wait(second), { outcome: { cause: 'succeeded' } })
  await anna.memberAdmin.setLimits({ name: 'olga', gpus: 'default' })
  t.is(await scene.run(olga, asking(1)), 'busy')
  first.finish()
  t.like(await olga.memberAdmin.limits(), { gpus: 2, maxTimeMs: 'none', exceptions: [] })
  t.like(olga.memberAdmin.decisions().slice(-3), [
    { byName: 'anna', action: 'limited', name: '', limit: { rule: 'gpus', value: 2 } },
    { name: 'olga', limit: { value: 'none' } },
    { name: 'olga', limit: { value: 'default' } }
  ])
})

test.serial("a job names the network's longest time as its limit, from its submission to its end", async (t) => {
  const { scene, carl } = await openLab(t)
  const { anna, olga } = scene
  await anna.memberAdmin.setLimits({ maxTimeMs: HOUR_MS })
  const fields = { ...asking(2, DEFAULT_TERM_MS), only: carl.peer, waitMs: HOUR_MS }
  const shortened = { maxTimeMs: HOUR_MS, maxTimeBy: 'network' }
  t.deepEqual(olga.timeLimit(DEFAULT_TERM_MS, undefined), shortened)
  t.deepEqual(carl.timeLimit(DEFAULT_TERM_MS, [carl.peer]), { maxTimeMs: DEFAULT_TERM_MS })
  const first = await scene.occupy(olga, fields)
  const second = await scene.submit(olga, fields)
  t.like(olga.job(second), shortened)
  t.like(await olga.wait(first.job, { until: 'running' }), shortened)
  await t.throwsAsync(olga.extendTerm(first.job, 2 * HOUR_MS), { message: /network's longest time.*network limit/ })
  first.finish()
  t.like(await olga.wait(second), shortened)
})

test.serial("the longest time applies unless an owner has set her machine's, and outlasts a restart", async (t) => {
  const { scene, carl } = await openLab(t)
  const { anna, olga, network } = scene
  const onCarls = async (termMs: number) => await scene.run(olga, { ...asking(1, termMs), only: carl.peer })
  await anna.memberAdmin.setLimits({ maxTimeMs: HOUR_MS / 2 })
  t.deepEqual([await onCarls(HOUR_MS), await onCarls(DEFAULT_TERM_MS)], ['term', 'succeeded'])
  t.is(await scene.run(carl, asking(1, HOUR_MS)), 'succeeded', 'on his own machine')
  t.is(carl.provider.view().networkMaxTermMs, HOUR_MS / 2)
  await carl.provider.set({ maxTermMs: 2 * HOUR_MS })
  t.is(await onCarls(HOUR_MS), 'succeeded')

  for (const [flags, expected] of [
    [{}, 'term'],
    [{ maxTermMs: '7d' }, 'succeeded']
  ] as const) {
    await scene.stop('carl')
    const restarted = await network.start('carl', 'provider', {}, flags)
    await until(() => areConnected(olga, restarted), 'carl is back')
    t.is(await onCarls(HOUR_MS), expected)
  }
})
