/** `--repository` starts in the subdirectory. `TEST_ROWS='map'` runs only the rows whose titles match. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { commitFiles } from '../../node/files/archive/git/_repository.ts'
import { NEEDS, test } from '../rootless/_test.ts'
import { missingSitePrerequisites } from '../rootless/site.ts'
import { SANDBOXES } from './_columns.ts'
import { Network, type Placement } from './_network.ts'

const TIMEOUT_MS = 600_000
const SUBDIR = 'my runs/first'
const FILES = {
  'data/edges.txt': 'edges\n',
  [`${SUBDIR}/own.txt`]: 'own\n',
  'tools/report.sh': `cat ../../data/edges.txt prepared.txt ../../.git/refs/heads/topic/one > seen.txt
echo above > ../../data/new.txt; cat seen.txt; echo reported; [ "$1" != service ] || sleep 600`
}

const ALL_ROWS: Placement[] = [
  ...SANDBOXES.map((sandbox): Placement => ({ workload: 'job', sandbox })),
  ...(['trial', 'map', 'service'] as const).map((workload): Placement => ({ workload, sandbox: 'userns' }))
]
const titleOf = ({ workload, sandbox }: Placement): string => `${workload}, ${sandbox}: starts in its subdirectory`
const ROWS = ALL_ROWS.filter((row) => new RegExp(process.env['TEST_ROWS'] ?? '').test(titleOf(row)))

let network: Network

if (missingSitePrerequisites().length === 0) {
  ava.before(async (t) => {
    t.timeout(TIMEOUT_MS)
    network = new Network()
    await network.up(ROWS)
  })
  ava.after.always(async () => await network.down())
}

for (const [at, row] of ROWS.entries())
  test(`${NEEDS} ${titleOf(row)}`, async (t) => {
    t.timeout(TIMEOUT_MS)
    const name = `r${at}`
    const commit = commitFiles(network.folderOf(name), FILES)
    const expected = `edges\nown\n${commit}\n`
    const fields = { ray: 'none', setup: 'cat own.txt > prepared.txt', setupInputs: 'own.txt' }
    await network.start(row, { name, command: `sh ../../tools/report.sh ${row.workload}`, fields, subdir: SUBDIR })
    const view = await network.until(async () => (await network.jobs(name))[0])
    t.is(view.commit, commit)
    if (row.workload === 'service') {
      await network.until(async () => (await network.log(view.job)).includes('reported') || undefined)
      t.true((await network.log(view.job)).includes(expected))
      return
    }
    const results = join(network.folderOf(name), SUBDIR, 'swarm-results')
    const find = async (pattern: string): Promise<string> =>
      join(results, await network.until(async () => globSync(pattern, { cwd: results })[0]))
    const seen = await find('**/seen.txt')
    t.is(readFileSync(seen, 'utf8'), expected)
    t.is(await find('**/new.txt'), join(seen, '../repository/data/new.txt'))
  })
