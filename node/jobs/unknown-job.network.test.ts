import test from 'ava'
import { TestNetwork } from './running/_network.ts'

test('a name that every object inherits is an unknown job, and has no receipts', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const node = await network.start('asker', 'requester')
  for (const job of ['__proto__', 'constructor', 'toString']) {
    const unknown = { message: new RegExp(`^this node has no job ${job};`) }
    t.throws(() => node.job(job), unknown)
    await t.throwsAsync(node.findJob(job), unknown)
    t.deepEqual(await Array.fromAsync(node.receipts({ job })), [])
  }
})
