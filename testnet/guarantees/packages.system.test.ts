/**
 * A project declares what providers cannot have. Each workload then reports the difference, or fails unbilled if it is strict.
 * `TEST_ROWS='map|trial'` runs only the rows whose titles match.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import ava from 'ava'
import { responseJson } from '../../node/app/http/client.ts'
import { STRICT_FAILURE } from '../../node/files/transfer/log-notes.ts'
import type { JobView } from '../../node/jobs/job.ts'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import { NEEDS, test } from '../rootless/_test.ts'
import { missingSitePrerequisites } from '../rootless/site.ts'
import { Network, type Placement } from './_network.ts'
import { DECLARATIONS, type DeclarationName, INDEX } from './_packages-rows.ts'
import { WORKLOADS } from './_workloads.ts'

interface Row extends Placement {
  declaration: DeclarationName
  isStrict: boolean
  name: string
}

const POLL_MS = 500
const TIMEOUT_MS = 300_000
const SANDBOXES = ['full', 'userns', 'process'] as const
const KINDS = Object.keys(DECLARATIONS) as DeclarationName[]
/** Fine-tuning runs Swarm's own program and not a project. It is a job otherwise. */
const NAMES = (Object.keys(WORKLOADS) as Array<Row['workload']>).filter((name) => name !== 'fine-tuning')

// Every workload and every declaration is tried with and without `strict`.
const ROWS = [false, true]
  .flatMap((isStrict, column) =>
    KINDS.map(
      (declaration, at): Row => ({
        declaration,
        isStrict,
        workload: NAMES[(at + column) % NAMES.length]!,
        sandbox: SANDBOXES[at % SANDBOXES.length]!,
        name: `r${at}${column}`
      })
    )
  )
  .filter((row) => new RegExp(process.env['TEST_ROWS'] ?? '').test(titleOf(row)))

let network: Network

if (missingSitePrerequisites().length === 0) {
  ava.before(async (t) => {
    t.timeout(DOWNLOAD_MS)
    network = new Network()
    await network.up(ROWS, INDEX)
    await network.requester.ok('limit', '100USD')
    await network.charge(ROWS, 'paid')
  })
  ava.after.always(async () => await network.down())
}

for (const row of ROWS)
  test(`${NEEDS} ${titleOf(row)}`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const { differences, notes = [], fields } = DECLARATIONS[row.declaration]
    const reported = [...notes, ...differences]
    await start(row)
    const { job, outcome, startedAt } = await firstEnded(row)
    const param = { job }
    await network.client().jobs[':job'].result.$post({ param, json: {} })
    const { packageChanges = [] } = (await responseJson(network.client().jobs[':job'].$get({ param }))) as JobView
    const log = await network.log(job)
    await network.requester.swarm(...WORKLOADS[row.workload].stop, row.name)
    t.is(packageChanges.length, reported.length, `${packageChanges.join('\n')}\n${outcome?.detail}\n${log}`)
    for (const [at, difference] of reported.entries()) t.regex(packageChanges[at] ?? '', difference)
    const fails = row.isStrict && differences.length > 0
    t.is(outcome?.detail.startsWith(STRICT_FAILURE), fails)
    // The first job of a map asks for pieces, and does not print the program's output.
    if (row.workload !== 'map') t.is(log.includes('the program runs'), !fails, log)
    if (!fails || fields?.['setup'] !== undefined) return
    t.is(startedAt, undefined)
    const { receipts } = await responseJson(network.client().jobs[':job'].story.$get({ param }))
    t.is(
      receipts.reduce((sum, { amountMicro }) => sum + amountMicro, 0),
      0
    )
  })

function titleOf({ workload, sandbox, declaration, isStrict }: Row): string {
  const outcome =
    DECLARATIONS[declaration].differences.length === 0 ? 'is no difference' : isStrict ? 'fails it' : 'is reported'
  return `${isStrict ? 'strict ' : ''}${workload}, ${sandbox}: ${declaration} ${outcome}`
}

async function start(row: Row): Promise<void> {
  const { files, fields } = DECLARATIONS[row.declaration]
  const folder = network.folderOf(row.name)
  const program = { 'main.py': 'import tiny_dep\nprint("the program runs")\n', piece: '' }
  for (const [name, text] of Object.entries({ ...program, ...files })) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  const strict = !row.isStrict && { strict: false }
  await network.start(row, { name: row.name, command: 'python main.py', fields: { ray: 'none', ...fields, ...strict } })
}

async function firstEnded({ name }: Row): Promise<JobView> {
  for (const deadline = performance.now() + TIMEOUT_MS; performance.now() < deadline; await delay(POLL_MS)) {
    const ended = (await network.jobs(name)).find(({ phase }) => phase === 'ended')
    if (ended !== undefined) return ended
  }
  throw new Error(`still waiting after ${TIMEOUT_MS} ms:\n${await network.requester.ok('ps')}`)
}
