import { mkdirSync, readdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import test from 'ava'
import { TestNetwork } from '../../jobs/running/_network.ts'
import { submitJob } from './left-out.ts'

test('jobs of one second get a folder each, and without a provider leave only one that the user made', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const node = await network.start('asker', 'requester')
  const results = join(network.dir, 'swarm-results')
  mkdirSync(join(results, 'mine'), { recursive: true })
  const name = 'test-20260101-120000'
  const jobs: string[] = []
  for (const folder of [name, name, 'mine']) {
    const body = await network.submission(undefined, { output: join(results, folder) })
    jobs.push((await submitJob(node, { ...body, reserveOutput: folder === name })).job)
  }
  const folders = jobs.map((job) => basename(node.job(job).output))
  t.deepEqual(folders, [name, `${name}-2`, 'mine'])
  for (const job of jobs) {
    await node.stop(job)
    await node.wait(job)
  }
  await node.close()
  t.deepEqual(readdirSync(results), ['mine'])
})
