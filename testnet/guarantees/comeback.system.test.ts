/**
 * A provider returns what its job had written, however it comes back and whatever the job's shape.
 * `TEST_ROWS='no-offer|rank'` runs only the rows whose titles match.
 */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import { NEEDS, test } from '../rootless/_test.ts'
import { output } from '../rootless/command.ts'
import { missingSitePrerequisites } from '../rootless/site.ts'
import { Network, type Placement, providersOf } from './_network.ts'

interface Row extends Placement {
  title: string
  flags?: string[]
  /** The rank whose provider goes away. */
  rank?: number
  /** Whether the node is stopped, as by an update, instead of killed. */
  isStopped?: true
  startFlags?: string[]
}

const PROGRAM = 'rank=${SWARM_NODE_RANK:-0}; echo epoch 40 > rank-$rank.pt; echo rank $rank saved; sleep 600'
const job = { workload: 'job', sandbox: 'userns' } as const
const pair = { workload: 'per-node', sandbox: 'full' } as const
const TWO = ['--nodes=2', '--per-node']

const ROWS: Row[] = [
  { ...job, title: 'with --no-offer', startFlags: ['--no-offer'] },
  { ...job, title: 'with another sandbox', startFlags: ['--sandbox=process'] },
  { ...job, title: 'after an update', isStopped: true },
  { ...job, title: 'to a job without restarts left', flags: ['--min-nodes=1', '--restarts=0'] },
  { ...pair, title: 'as rank 0 of two', flags: TWO },
  { ...pair, title: 'as rank 1 of two', flags: TWO, rank: 1 },
  { ...pair, title: 'late, as rank 1 of two', flags: [...TWO, '--min-nodes=2', '--restarts=0'], rank: 1 }
]
const rows = ROWS.filter(({ title }) => new RegExp(process.env['TEST_ROWS'] ?? '').test(title))
let network: Network

if (missingSitePrerequisites().length === 0) {
  ava.before(async (t) => {
    t.timeout(DOWNLOAD_MS)
    network = new Network()
    await network.up(rows)
  })
  ava.after.always(async () => await network.down())
}

for (const [index, row] of rows.entries())
  test(`${NEEDS} a provider that comes back ${row.title} returns the files`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const { requester } = network
    const name = `comeback-${index}`
    const ranks = providersOf(row).map((_, rank) => rank)
    const flags = [`--name=${name}`, '--ray=none', '--wait=5m', ...network.flagsOf(row), ...(row.flags ?? [])]
    await requester.ok('run', '-dy', ...flags, '--', PROGRAM)
    const view = await network.until(async () => (await network.jobs(name)).find(({ phase }) => phase === 'running'))
    for (const rank of ranks)
      await network.until(async () => (await network.log(view.job)).includes(`rank ${rank} saved`) || undefined)

    const provider = network.machine(view.members[row.rank ?? 0]!.name)
    const { pid } = await provider.json<{ pid: number }>('status')
    if (row.isStopped) await provider.ok('stop', '--force')
    else await output(provider.command(['sh', '-c', `kill -9 ${pid}`]))
    // With --min-nodes a silent provider is soon given up, so it can stay away until the job has failed.
    if (row.flags?.includes('--restarts=0') === true) await requester.swarm('job', 'wait', view.job)
    await provider.start(...(row.startFlags ?? []))
    t.is((await requester.swarm('job', 'wait', view.job)).code, 123)

    const files = await network.until(async () => {
      const { stderr } = await requester.swarm('job', 'result', view.job)
      const folder = (await network.jobs(name))[0]!.output
      const paths = ranks.flatMap((rank) => globSync(`**/rank-${rank}.pt`, { cwd: folder }))
      // A backup may have the files too, but only the provider's own result has the note on its restart.
      const isReturned = row.isStopped === true || stderr.includes('the last writes')
      if (paths.length < ranks.length || !isReturned) return undefined
      return paths.map((path) => readFileSync(join(folder, path), 'utf8'))
    })
    t.deepEqual(new Set(files), new Set(['epoch 40\n']))
    if (row.startFlags === undefined) return
    await provider.ok('stop')
    await provider.start()
  })
