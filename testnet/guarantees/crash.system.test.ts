/**
 * A provider whose node was killed returns what its job had written, in every sandbox.
 * `TEST_ROWS='userns|image'` runs only the rows whose titles match.
 */
import { globSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { LOST_NOTE } from '../../node/files/transfer/result-notes.ts'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import { NEEDS, test } from '../rootless/_test.ts'
import { output } from '../rootless/command.ts'
import { missingSitePrerequisites } from '../rootless/site.ts'
import { SANDBOXES } from './_columns.ts'
import { Network, type Placement, providersOf } from './_network.ts'

/** The program leaves a link in place of `$SWARM_OUTPUT`, which the node must not follow on the host. */
const PROGRAM = [
  'echo epoch 40 > last.pt',
  'echo edited >> notes.txt',
  'echo epoch 30 > "$SWARM_OUTPUT/best.pt"',
  '[ -z "$1" ] || { mv "$SWARM_OUTPUT" "$SWARM_OUTPUT.old"; ln -s "$1" "$SWARM_OUTPUT"; }',
  'echo saved',
  'sleep 600'
].join('\n')

const rows = SANDBOXES.filter((sandbox) => new RegExp(process.env['TEST_ROWS'] ?? '').test(sandbox)).map(
  (sandbox): Placement => ({ workload: 'job', sandbox })
)
let network: Network

if (missingSitePrerequisites().length === 0) {
  ava.before(async (t) => {
    t.timeout(DOWNLOAD_MS)
    network = new Network()
    await network.up(rows)
  })
  ava.after.always(async () => await network.down())
}

for (const row of rows)
  test(`${NEEDS} ${row.sandbox}: a provider that comes back returns its job's files`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const files = await crashDuringJob(row, `saves-${row.sandbox}`)
    t.deepEqual(files, { 'last.pt': 'epoch 40\n', 'notes.txt': 'sent\nedited\n', 'best.pt': 'epoch 30\n' })
    const provider = network.machine(providersOf(row)[0])
    t.deepEqual(globSync(['work/*/logs', 'host/**/keeps-files'], { cwd: network.dataDir(provider) }), [])
  })

for (const row of rows.filter(({ sandbox }) => sandbox === 'full'))
  test(`${NEEDS} ${row.sandbox}: the job's link leads the restarted node to none of its own files`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const own = join(network.machine('full').place.home, 'own')
    mkdirSync(own)
    writeFileSync(join(own, 'private.pt'), 'private')
    const files = await crashDuringJob(row, 'links', own)
    t.false('private.pt' in files)
    t.is(files['last.pt'], 'epoch 40\n')
    t.is(statSync(own).uid, 0)
  })

/** Returns the files of the result by their names. Throws unless the job has failed. */
async function crashDuringJob(row: Placement, name: string, linkTarget = ''): Promise<Record<string, string>> {
  const { requester } = network
  const provider = network.machine(providersOf(row)[0])
  await requester.write({ 'program.sh': PROGRAM, 'notes.txt': 'sent\n', 'unchanged.txt': 'sent\n' })
  const flags = [`--name=${name}`, '--ray=none', '--wait=5m', ...network.flagsOf(row)]
  await requester.ok('run', '-dy', ...flags, '--', 'sh', 'program.sh', linkTarget)
  const { job } = await network.until(async () => (await network.jobs(name)).find(({ phase }) => phase === 'running'))
  await network.until(async () => (await network.log(job)).includes('saved') || undefined)

  const { pid } = await provider.json<{ pid: number }>('status')
  await output(provider.command(['sh', '-c', `kill -9 ${pid}`]))
  // A confined node's monitor needs a moment to exit.
  await network.until(async () => (await provider.swarm('start', '--detach')).code === 0 || undefined)

  const { code, stderr } = await requester.swarm('job', 'wait', job)
  if (code !== 123) throw new Error(`the job ended with ${code}:\n${stderr}`)
  await network.until(
    async () => (await requester.swarm('job', 'result', job)).stderr.includes('the last writes') || undefined
  )
  const folder = join((await network.jobs(name))[0]!.output, provider.place.name)
  const paths = globSync('*.{pt,txt}', { cwd: folder, exclude: [LOST_NOTE] })
  return Object.fromEntries(paths.map((path) => [path, readFileSync(join(folder, path), 'utf8')]))
}
