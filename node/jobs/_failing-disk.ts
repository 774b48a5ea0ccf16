/** A program for `failing-disk.system.test.ts`: the disk of a running node fails and recovers. Needs its own mount namespace. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { needs, TestNetwork } from './running/_network.ts'
import type { RunningNode } from './running/running-node.ts'

const DISK_BYTES = 16 * 2 ** 20

const [dir = ''] = process.argv.slice(2)
const dataDir = join(dir, 'anna')
mkdirSync(dataDir)
execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${DISK_BYTES},mode=700`, 'none', dataDir])
const network = new TestNetwork(dir, { program: async () => 0 }, {})
const anna = (await network.start('anna', 'provider')) as RunningNode
const ben = await network.start('ben', 'requester')

/** Prints whether the node offers itself, why not, and how a job for it ends. */
async function look(): Promise<void> {
  anna.provider.refresh()
  const { settings, notOffered } = anna.provider.view()
  const patience = settings.offering ? {} : { waitMs: 0, times: { bidsMs: 500 } }
  const { job } = await ben.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 }, ...patience }))
  const { outcome, startedAt } = await ben.wait(job)
  const hasRun = startedAt !== undefined
  console.log(JSON.stringify({ offering: settings.offering, notOffered, hasRun, cause: outcome?.cause }))
}

try {
  writeFileSync(join(dataDir, 'filler'), Buffer.alloc(DISK_BYTES))
} catch {
  await look()
}
rmSync(join(dataDir, 'filler'))
// A file system with open files cannot be mounted again as read-only.
execFileSync('mount', ['--bind', '-o', 'ro', dataDir, dataDir])
await look()
execFileSync('umount', [dataDir])
await look()
await Promise.all([anna.close(), ben.close()])
process.exit(0)
