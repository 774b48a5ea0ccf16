import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { TestNetwork } from '../_network.ts'

for (const role of ['driver', 'worker'] as const) {
  test(`the provider of a ${role} that stops mid-run stays until its output and that of the others were fetched`, async (t) => {
    const started = Promise.withResolvers<void>()
    const program = async (): Promise<number> => {
      started.resolve()
      return await new Promise<number>(() => {})
    }
    const network = await TestNetwork.create(t, { program, outputBytes: 8 * 2 ** 20 })
    await network.start('one', 'provider')
    await network.start('two', 'provider')
    const requester = await network.start('asker', 'requester')
    const { job } = await requester.submit(await network.submission())
    await Promise.race([started.promise, requester.wait(job)])
    const { members, outcome: early } = await requester.wait(job, { until: 'running' })
    t.is(early, undefined)
    const leaving = members.find(({ roles }) => roles.includes('driver') === (role === 'driver'))
    await network.nodes.get(leaving?.name ?? '')?.close()
    const { outcome } = await requester.wait(job)
    t.is(outcome?.cause, role === 'driver' ? 'driver-lost' : 'provider-lost')
    const { providers } = await requester.result(job)
    t.deepEqual(providers.map(({ name, missing, reason }) => ({ name, missing, reason })).sort(byName), [
      { name: 'one', missing: false, reason: '' },
      { name: 'two', missing: false, reason: '' }
    ])
    t.deepEqual((await readdir(join(network.dir, 'results'))).sort(), ['log.txt', 'one', 'two'])
  })
}

function byName(a: { name: string }, b: { name: string }): number {
  return a.name.localeCompare(b.name)
}
