import { copyFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { confirmRecoveries } from '../core/state/recoveries.ts'
import type { SwarmNode } from './node.ts'
import { needs, TestNetwork } from './running/_network.ts'

test('after damage a node keeps its identity and friends, and serves only its owner until she confirms', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const dataDir = join(network.dir, 'anna')
  const ben = await network.start('ben', 'requester')
  let anna = await network.start('anna', 'provider')
  const { peer } = anna
  await ben.people.join(anna.people.invite('ben', Date.now() + 60_000))
  const restart = async (damage: () => void): Promise<void> => {
    await anna.close()
    network.nodes.delete('anna')
    damage()
    anna = await network.start('anna', 'provider')
  }
  const run = async (from: SwarmNode) => {
    const more = { needs: { ...needs, nodes: 1 }, waitMs: 0 }
    return await from.wait((await from.submit(await network.submission(undefined, more))).job)
  }

  await restart(() => {
    for (const name of ['people.json', 'identity.key']) writeFileSync(join(dataDir, name), '')
  })
  await restart(() => {})
  t.is(anna.peer, peer)
  t.like(anna.people.view.friends, [{ name: 'ben' }])
  t.regex((await anna.status()).warnings.join(), /people\.json was damaged and was restored.*swarm friend confirm/)
  t.like((await run(ben)).funnel?.refusals[0], { code: 'not-allowed' })
  t.is((await run(anna)).outcome?.cause, 'succeeded')

  confirmRecoveries(dataDir)
  await anna.provider.set({})
  t.is((await run(ben)).outcome?.cause, 'succeeded')

  await restart(() => {
    rmSync(join(dataDir, 'last-good'), { recursive: true })
    writeFileSync(join(dataDir, 'people.json'), Buffer.alloc(100))
  })
  t.regex((await anna.status()).warnings.join(), /people\.json was damaged and had no good copy/)
  t.true(anna.provider.view().isOwnerOnly)

  await restart(() => rmSync(join(dataDir, 'identity.key')))
  t.not(anna.peer, peer)
  const advice = /new peer ID; .*last good copy (\S+) to ([^\s,]+)/
  const [, copy = '', key = ''] = advice.exec((await anna.status()).warnings.join()) ?? []
  await restart(() => copyFileSync(copy, key))
  t.is(anna.peer, peer)
  t.notRegex((await anna.status()).warnings.join(), advice)
})
