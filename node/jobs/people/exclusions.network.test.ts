import { hash } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { FIVE, signedBy } from '../../../protocol/network/_maintainers.ts'
import { encodeExclusions } from '../../../protocol/network/file-exclusions.ts'
import { packFile } from '../../../protocol/network/file-wire.ts'
import { TestNetwork } from '../running/_network.ts'

test('jobs of a peer that the maintainers exclude do not run, unless the owner lets it in by name', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const maintainers = FIVE.slice(0, 3)
  const networkFile = join(network.dir, 'first.network')
  writeFileSync(networkFile, packFile(signedBy(maintainers, { network: network.name })))
  const anna = await network.start('anna', 'provider', {}, { networkFile })
  const ben = await network.start('ben', 'requester', {}, { networkFile })
  const needs = { ...(await network.submission()).needs, nodes: 1 }
  const run = async (): Promise<string | undefined> => {
    const submission = await network.submission(undefined, { needs, waitMs: 0 })
    const { outcome, funnel } = await ben.wait((await ben.submit(submission)).job)
    return funnel?.refusals[0]?.code ?? outcome?.cause
  }
  t.is(await run(), 'succeeded')

  const list = encodeExclusions([{ peer: ben.peer, why: 'returns junk', untilMs: Date.now() + 60_000_000 }])
  const exclusions = hash('sha256', list, 'buffer')
  const next = { ...signedBy(maintainers, { network: network.name, version: 2, exclusions }), list }
  t.like(anna.maintainers.publish(packFile(next)), {
    version: 2,
    exclusions: [{ peer: ben.peer, why: 'returns junk' }]
  })
  t.is(await run(), 'not-allowed')
  await anna.provider.set({ allow: ['*', ben.peer] })
  t.is(await run(), 'succeeded')
})
