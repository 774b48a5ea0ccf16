import test from 'ava'
import { until } from '../../network/p2p/_net.ts'
import type { SwarmNode } from '../node.ts'
import { needs, TestNetwork } from '../running/_network.ts'
import { foundLab } from './_lab.ts'

test.serial('--allow, --only and bans follow a member to her later machines', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const { admin, join } = await foundLab(network, 'anna', 'provider')
  const knows = async (node: SwarmNode, { peer }: SwarmNode): Promise<void> =>
    await until(() => node.managed.roll?.members.has(peer) === true, 'the admission has arrived')
  const run = async (from: SwarmNode, only: string, bidsMs = 30_000) => {
    const job = { needs: { ...needs, nodes: 1 }, only, times: { bidsMs } }
    const submitted = await from.submit(await network.submission(undefined, job))
    return await from.wait(submitted.job)
  }
  const ben = await join('ben')
  const carl = await join('carl', 'provider')
  await t.throwsAsync(admin.provider.set({ allow: ['member:bne'] }), { message: /no member is named bne/ })
  await admin.provider.set({ allow: ['member:ben'] })
  await carl.provider.set({ allow: ['*'] })
  await knows(carl, ben)
  carl.people.ban('member:ben')

  const laptop = await join('ben', 'requester', 'laptop')
  await Promise.all([knows(carl, laptop), knows(laptop, carl)])
  t.like(await run(laptop, 'member:anna'), { outcome: { cause: 'succeeded' }, members: [{ peer: admin.peer }] })
  t.like((await run(carl, 'member:anna', 2000)).outcome, { cause: 'no-provider' })
  t.like((await run(laptop, 'member:carl', 2000)).outcome, { cause: 'no-provider' })
  carl.people.unban('member:ben')
  t.like(await run(laptop, 'carl'), { outcome: { cause: 'succeeded' }, members: [{ peer: carl.peer }] })

  await admin.memberAdmin.remove('ben')
  const machines = [ben.peer, laptop.peer].sort()
  const statement = await admin.bills.statement('member:ben')
  t.deepEqual([statement.name, statement.peers.toSorted()], ['member:ben', machines])
  const decisions = carl.memberAdmin.decisions()
  t.deepEqual(
    decisions.map(({ byName, action, name }) => `${byName} ${action} ${name}`),
    ['anna admitted anna', 'anna admitted ben', 'anna admitted carl', 'anna admitted ben', 'anna removed ben']
  )
  t.deepEqual(decisions.at(-1)?.machines.toSorted(), machines)
})
