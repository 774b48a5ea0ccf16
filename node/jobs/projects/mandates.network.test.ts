import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { readProjectKey } from '../../core/config/project-key.ts'
import { until } from '../../network/p2p/_net.ts'
import type { SwarmNode } from '../node.ts'
import { Scene } from './_deputies.ts'
import { readGrant } from './grant.ts'

const idOf = (node: SwarmNode): string | undefined =>
  readGrant(readProjectKey(node.mandates.issue().key)?.grant ?? '')?.id

async function providerOf(node: SwarmNode, job: string): Promise<string | undefined> {
  return (await node.wait(job)).members[0]?.peer
}

test.serial('the key is no project, and keeps its ID until it is revoked', async (t) => {
  const scene = await Scene.create(t, 'open')
  const id = idOf(scene.olga)
  await scene.befriend(scene.anna, 'anna')
  await scene.stop('olga')
  const olga = await scene.add('olga', 'requester')
  t.is(idOf(olga), id)
  t.deepEqual(olga.projects.view, [])
  await olga.mandates.revoke()
  t.not(idOf(olga), id)
})

test.serial('each change of her lists and settings is announced once', async (t) => {
  const scene = await Scene.create(t, 'managed')
  const { olga, anna } = scene
  olga.mandates.issue()
  let count = 0
  olga.mandates.onChange(() => count++)
  const changes: Array<[string, () => unknown, number]> = [
    ['a friend', async () => await scene.befriend(anna, 'anna'), 1],
    ['an own machine', () => olga.people.setOwn('anna', true), 1],
    ['only', () => (olga.people.only = 'friends'), 1],
    ['the same only', () => (olga.people.only = 'friends'), 0],
    ['an unused invitation', () => olga.people.invite('ben', Date.now() + 1000), 0],
    ['a ban', () => olga.people.ban('anna'), 1],
    ['its end', () => olga.people.unban('anna'), 1]
  ]
  for (const [what, change, expected] of changes) {
    count = 0
    await change()
    t.is(count, expected, what)
  }
})

test.serial("the deputy's jobs go where hers would, except to her laptop", async (t) => {
  const scene = await Scene.create(t, 'managed', 'provider')
  const { olga, anna } = scene
  const desk = await scene.add('desk')
  const carl = await scene.add('carl')
  await until(() => carl.peer in (olga.people.contacts.members ?? {}), 'she knows Carl')
  await scene.befriend(anna, 'Annie')
  olga.people.setOwn(desk.peer, true)
  // The cheapest provider gets an unrestricted job.
  for (const [index, node] of [olga, carl, anna, desk].entries())
    await node.provider.set({ priceMicroPerGpuHour: index * 1e6 })
  const deputy = await scene.startDeputy()
  const rows: Array<[only: string | undefined, setting: string, provider: SwarmNode]> = [
    ['annie', '', anna],
    ['mine', '', desk],
    ['member:carl', '', carl],
    [olga.peer, '', olga],
    [undefined, 'mine', desk],
    ['annie', 'mine', anna]
  ]
  for (const [only, setting, provider] of rows) {
    olga.people.only = setting
    await deputy.mandates.adopt(olga.mandates.issue())
    t.is(await providerOf(deputy, await scene.submit(deputy, { only })), provider.peer, `${only} with ${setting}`)
  }
  await t.throwsAsync(scene.submit(deputy, { only: 'member:olga' }), { message: /no provider is allowed/ })
  olga.people.only = ''
  for (const { peer } of [anna, carl]) olga.people.ban(peer)
  await deputy.mandates.adopt(olga.mandates.issue())
  t.is(await providerOf(deputy, await scene.submit(deputy)), desk.peer)
})

test.serial('a ban holds for waiting work, also after a restart without a new mandate', async (t) => {
  const scene = await Scene.create(t, 'open')
  const { olga, anna } = scene
  const ben = await scene.add('ben')
  await scene.befriend(anna, 'anna')
  await scene.befriend(ben, 'ben')
  const { key } = olga.mandates.issue()
  const atAnna = await scene.occupy(anna, { only: anna.peer })
  const atBen = await scene.occupy(ben, { only: ben.peer })
  const first = await scene.startDeputy()
  const job = await scene.submit(first, { only: 'friends' })
  await until(() => anna.provider.view().queue?.[0]?.friend === 'olga', 'the job waits under her name')
  olga.people.ban('anna')
  await first.mandates.adopt(olga.mandates.issue())
  for (const name of ['olga', 'deputy']) await scene.stop(name)
  atAnna.finish()
  await anna.wait(atAnna.job)
  const deputy = await scene.startWithKey(key)
  atBen.finish()
  t.is(await providerOf(deputy, job), ben.peer)
})

test.serial('a deputy whose files were damaged works again with its next mandate', async (t) => {
  const scene = await Scene.create(t, 'open')
  await scene.befriend(scene.anna, 'anna')
  await scene.startDeputy()
  await scene.stop('deputy')
  writeFileSync(join(scene.network.dir, 'deputy/recovered.json'), JSON.stringify({ store: 'dropped' }))
  const deputy = await scene.startDeputy()
  t.is(await providerOf(deputy, await scene.submit(deputy)), scene.anna.peer)
})

test.serial("a deputy sends nothing without a mandate, and takes no other user's", async (t) => {
  const scene = await Scene.create(t, 'open')
  const deputy = await scene.startWithKey(scene.olga.mandates.issue().key)
  await t.throwsAsync(scene.submit(deputy), { message: /nothing was sent/ })
  await t.throwsAsync(deputy.mandates.adopt(scene.anna.mandates.issue()), { message: /not from this deputy's user/ })
  await t.throwsAsync(scene.anna.mandates.adopt(scene.olga.mandates.issue()), { message: /not started with/ })
})
