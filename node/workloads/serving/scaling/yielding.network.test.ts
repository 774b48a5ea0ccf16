import test from 'ava'
import { DAY_MS } from '../../../core/text/duration.ts'
import { needs, TestNetwork } from '../../../jobs/running/_network.ts'
import { until } from '../../../network/p2p/_net.ts'

test('a node knows every provider at which a job is next, and not only its best queue', async (t) => {
  const gate = Promise.withResolvers<number>()
  const network = await TestNetwork.create(t, { program: async () => await gate.promise })
  t.teardown(() => gate.resolve(0))
  const providers = [await network.start('ben', 'provider'), await network.start('cem', 'provider')]
  const anna = await network.start('anna', 'requester')
  for (const [index, provider] of providers.entries())
    await anna.people.join(provider.people.invite('anna', Date.now() + DAY_MS), `friend-${index}`)
  const submit = async (): Promise<string> =>
    (await anna.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 } }))).job
  for (const _ of providers) await anna.wait(await submit(), { until: 'running' })

  const first = await submit()
  await until(() => anna.nextAt(first).length === 2, 'the job is next at both providers')
  const second = await submit()
  await until(() => anna.job(second).waiting?.queue?.place === 2, 'another job waits behind it')
  t.deepEqual(anna.nextAt(second), [])
  await anna.stop(first)
  await until(() => anna.nextAt(second).length === 2, 'the other job moves up')
})
