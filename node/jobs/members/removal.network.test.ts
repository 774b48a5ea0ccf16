import test, { type ExecutionContext } from 'ava'
import type { Requirements } from '../../../protocol/messages/messages.ts'
import { until } from '../../network/p2p/_net.ts'
import type { SwarmNode } from '../node.ts'
import { needs, TestNetwork } from '../running/_network.ts'
import { foundLab } from './_lab.ts'

/** A lab whose programs never end by themselves. */
async function setUp(t: ExecutionContext) {
  const network = await TestNetwork.create(t, { program: async () => await new Promise(() => {}) })
  const run = async (node: SwarmNode, more: Partial<Requirements> = {}): Promise<string> => {
    const { job } = await node.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1, ...more } }))
    t.is((await node.wait(job, { until: 'running' })).outcome, undefined)
    return job
  }
  const stop = async (name: string): Promise<void> => {
    await network.nodes.get(name)?.close()
    network.nodes.delete(name)
  }
  return { network, run, stop, ...(await foundLab(network)) }
}

const isIdle = (node: SwarmNode) => (): boolean => node.provider.view().leases.length === 0

test.serial("a removed user's job ends at its provider, and her node says why", async (t) => {
  const { admin, join: invite, run } = await setUp(t)
  const ben = await invite('ben', 'provider')
  const eve = await invite('eve')
  const job = await run(eve, { minNodes: 1 })
  await admin.memberAdmin.remove('eve')
  await until(isIdle(ben), 'the unit is free')
  t.like((await eve.wait(job)).outcome, { cause: 'driver-lost', reasonCode: 'requester-removed' })
})

test.serial('a job on a removed provider restarts elsewhere, or ends with the reason', async (t) => {
  const { admin, join: invite, run } = await setUp(t)
  const eve = await invite('eve', 'provider')
  const restartable = await run(admin, { minNodes: 1 })
  const mallory = await invite('mallory', 'provider')
  const plain = await run(admin)
  const ben = await invite('ben', 'provider')

  await admin.memberAdmin.remove('mallory')
  const ended = await admin.wait(plain)
  t.like(ended, { outcome: { peer: mallory.peer, reasonCode: 'provider-removed' }, mayGetFiles: undefined })
  await admin.memberAdmin.remove('eve')
  await until(() => admin.job(restartable).members[0]?.peer === ben.peer, 'the job has moved to ben')
  await until(() => isIdle(eve)() && isIdle(mallory)(), 'the removed machines are free')
})

test.serial('a gang ends without its requester, which learns why when it returns', async (t) => {
  const { network, admin, join: invite, run, stop } = await setUp(t)
  const providers = [await invite('ben', 'provider'), await invite('eve', 'provider')]
  const dora = await invite('dora')
  const job = await run(dora, { nodes: 2 })
  const lead = dora.job(job).members.find(({ roles }) => roles.includes('driver'))?.peer ?? ''
  await stop('dora')
  await admin.memberAdmin.remove(lead)
  for (const provider of providers) await until(isIdle(provider), 'its lease has ended')
  const returned = await network.start('dora', 'requester')
  t.like((await returned.wait(job)).outcome, { cause: 'driver-lost', peer: lead, reasonCode: 'provider-removed' })
})
