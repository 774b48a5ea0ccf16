/**
 * Each workload is submitted to a busy provider. Its user then edits all its files, and it runs as submitted or says so.
 * `TEST_ROWS='map|trial'` runs only the rows whose titles match.
 */
import { appendFileSync, globSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import ava from 'ava'
import { stringify } from 'yaml'
import { MAX_COPY_BYTES } from '../../node/files/data/dataset-copies.ts'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import { NEEDS, test } from '../rootless/_test.ts'
import { output } from '../rootless/command.ts'
import { missingSitePrerequisites } from '../rootless/site.ts'
import { Network, type Placement, providersOf } from './_network.ts'
import { JOB, type Submission, SUBMISSIONS } from './_snapshot-rows.ts'
import { FILE, type WorkloadName, WORKLOADS } from './_workloads.ts'

const EDITS = ['a small dataset is edited', 'a large dataset is edited', 'a large dataset grows'] as const

interface Row extends Placement {
  kind: keyof typeof SUBMISSIONS
  /** What happens to the dataset. All other files are edited in every row. */
  edit: (typeof EDITS)[number]
  name: string
}

const ROW_TEXT = '{"prompt": "0123", "completion": "3210"}'

// The requester takes the snapshot. Sandboxes differ only in whether they stream a dataset or download it first.
const ROWS = (Object.keys(SUBMISSIONS) as Array<Row['kind']>)
  .flatMap((kind, at) =>
    editsOf(kind).map(
      (edit, column): Row => ({
        kind,
        edit,
        workload: Object.hasOwn(WORKLOADS, kind) ? (kind as WorkloadName) : 'job',
        sandbox: (at + column) % 2 === 0 ? 'full' : 'userns',
        name: `r${at}${column}`
      })
    )
  )
  .filter((row) => new RegExp(process.env['TEST_ROWS'] ?? '').test(titleOf(row)))

let network: Network
const submissions = new Map<Row, Submission>()

if (missingSitePrerequisites().length === 0) {
  ava.before(async (t) => {
    t.timeout(DOWNLOAD_MS)
    network = new Network()
    await network.up(ROWS)
    const providers = [...new Set(ROWS.map((row) => providersOf(row)[0]))]
    for (const provider of providers) await network.occupy(provider)
    for (const row of ROWS) await submitAndEdit(row)
    for (const provider of providers) await network.release(provider)
  })
  ava.after.always(async () => await network.down())
}

for (const row of ROWS)
  test(`${NEEDS} ${titleOf(row)}`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const { runs } = submissions.get(row)!
    const { isDone, text } = await settled(row)
    const lines = await linesOf(row)
    if (row.kind === 'service') await network.requester.ok('serve', 'stop', row.name)
    const submitted = `ran code=submitted field=submitted env=submitted data=${rowsOf(row)}`
    if (row.edit !== 'a large dataset is edited') {
      t.true(isDone, text)
      t.deepEqual(lines, Array(runs).fill(submitted))
    } else {
      t.false(isDone, text)
      t.true(text.includes(join(row.name, 'dataset', 'rows.txt')), text)
      t.deepEqual(
        lines.filter((line) => line !== submitted),
        []
      )
    }
  })

/** A fine-tuning's dataset is one file. All workloads leave added files out in the same way. */
function editsOf(kind: Row['kind']): Array<Row['edit']> {
  return EDITS.slice(0, kind === 'fine-tuning' ? 1 : kind === 'trial' ? 3 : 2)
}

function titleOf({ kind, sandbox, edit }: Row): string {
  const outcome = edit === 'a large dataset is edited' ? 'it fails and names the file' : 'it runs as submitted'
  return `${kind}, ${sandbox}: if ${edit}, ${outcome}`
}

/** Differs between rows, so that no provider has it already. */
function rowsOf({ name }: Row): string {
  return ROW_TEXT.replace('0123', name)
}

async function submitAndEdit(row: Row): Promise<void> {
  const folder = network.folderOf(row.name)
  const providers = providersOf(row)
  const submission = SUBMISSIONS[row.kind](row.name, { ...JOB, only: providers.join() }, `busy-${providers[0]}`)
  submissions.set(row, submission)
  const files = {
    [FILE]: stringify(submission.file ?? {}),
    'report_inputs.py': readFileSync(join(import.meta.dirname, 'report_inputs.py'), 'utf8'),
    'variables.txt': 'VARIABLE=submitted\n',
    'packages.txt': '# nothing yet\n',
    'inputs/piece.txt': 'piece',
    'dataset/rows.txt': rowsOf(row)
  }
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text)
  }
  if (row.edit !== 'a small dataset is edited')
    writeFileSync(join(folder, 'dataset/zeros.bin'), Buffer.alloc(MAX_COPY_BYTES))
  const [verb = '', ...rest] = submission.args
  await output(network.requester.command(['env', '-C', folder, 'swarm', verb, '--detach', '--yes', ...rest]))

  for (const [path, text] of Object.entries(files))
    if (text.includes('submitted')) writeFileSync(join(folder, path), text.replaceAll('submitted', 'edited'))
  // These two would also stop Swarm's own fine-tuning program.
  appendFileSync(join(folder, 'variables.txt'), 'PYTHONHOME=/nowhere\n')
  appendFileSync(join(folder, 'packages.txt'), 'this is no package\n')
  // The same size, so that only the content tells the two apart.
  const edited = rowsOf(row).replace('3210', 'EDIT')
  for (const dir of ['dataset', 'inputs']) writeFileSync(join(folder, dir, 'more.txt'), 'more')
  if (row.edit !== 'a large dataset grows') writeFileSync(join(folder, 'dataset/rows.txt'), edited)
  for (const command of submission.later ?? []) await network.requester.swarm(...command)
}

/** Resolves when the workload has ended, or a service is ready or has given up. */
async function settled(row: Row): Promise<{ isDone: boolean; text: string }> {
  return await network.until(async () => {
    const { stdout: text } = await network.requester.swarm(...submissions.get(row)!.show, row.name, '--json')
    const shown = JSON.parse(text)
    const job = shown.view ?? shown
    const state = shown.state ?? (job.phase === 'ended' ? job.outcome.cause : undefined)
    if (state === undefined || ['running', 'starting'].includes(state)) return undefined
    return { isDone: ['succeeded', 'completed', 'ready'].includes(state), text }
  })
}

/** What its programs have printed. */
async function linesOf({ name, kind }: Row): Promise<string[]> {
  const folder = network.folderOf(name)
  const paths = globSync('**/{log,results}.txt', { cwd: folder }).map((path) => join(folder, path))
  const texts = paths.filter((path) => statSync(path).isFile()).map((path) => readFileSync(path, 'utf8'))
  if (kind === 'service') for (const { job } of await network.jobs(name)) texts.push(await network.log(job))
  return texts.flatMap((text) => text.match(/ran code=.*/g) ?? [])
}
