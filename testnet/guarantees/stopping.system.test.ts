/**
 * A program that is stopped gets one SIGTERM and time to save, and its last log line and files arrive.
 * `TEST_ROWS='pause, map|userns'` runs only the rows whose titles match.
 */
import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { responseJson } from '../../node/app/http/client.ts'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import { EndCause } from '../../protocol/messages/messages.ts'
import { NEEDS, test } from '../rootless/_test.ts'
import { missingSitePrerequisites } from '../rootless/site.ts'
import { PAYMENTS } from './_columns.ts'
import { Network, providersOf } from './_network.ts'
import { type Reason, type Row, ROWS } from './_stopping-rows.ts'
import { processesIn, type Stopped, StoppingRun } from './_stopping-run.ts'

/** The rows of a round run at the same time. The providers do not come back after the last one. */
const ROUNDS: Reason[][] = [['cancel', 'max-time'], ['budget'], ['pause'], ['sigterm']]
const CAUSES: Record<Reason, EndCause[]> = {
  cancel: [EndCause.stopped],
  'max-time': [EndCause.termOver],
  budget: [EndCause.unpaid],
  pause: [EndCause.driverLost, EndCause.providerLost],
  sigterm: [EndCause.driverLost, EndCause.providerLost]
}

const chosen = ROWS.filter((row) => new RegExp(process.env['TEST_ROWS'] ?? '').test(titleOf(row)))
let network: Network

if (missingSitePrerequisites().length === 0) {
  ava.before(async (t) => {
    t.timeout(DOWNLOAD_MS)
    network = new Network()
    await network.up(chosen)
  })
  ava.after.always(async () => await network.down())
}

for (const reasons of ROUNDS) {
  const rows = chosen.filter(({ reason }) => reasons.includes(reason))
  let round: ReturnType<typeof runRound> | undefined
  for (const row of rows)
    test(`${NEEDS} ${titleOf(row)}: the program saves its work, which arrives`, async (t) => {
      t.timeout(DOWNLOAD_MS)
      round ??= runRound(rows)
      const stopped = await (await round).get(row)!
      expectAsInRow(t, row, stopped)
      if (row.workload === 'fine-tuning') expectUnfinishedAdapter(t, stopped)
      else expectCheckpoints(t, stopped)
    })
}

function titleOf({ reason, workload, sandbox, payment }: Row): string {
  return [reason, workload, sandbox, payment].join(', ')
}

/** Resolves when all rows are over. One that fails does not fail the others. */
async function runRound(rows: Row[]): Promise<Map<Row, Promise<Stopped>>> {
  const results = new Map<Row, Promise<Stopped>>()
  await network.requester.ok('limit', '100USD')
  for (const payment of PAYMENTS) {
    const runs = rows.filter((row) => row.payment === payment).map((row) => new StoppingRun(network, row))
    await network.charge(rows, payment)
    const starts = runs.map((run) => {
      const started = run.start()
      const result = follow(run, started)
      // The test of its row reports the error.
      result.catch(() => {})
      results.set(run.row, result)
      return started
    })
    await Promise.allSettled(starts)
  }

  const reason = rows[0]?.reason
  const providers = [...new Set(rows.map((row) => network.machine(providersOf(row)[0])))]
  if (reason === 'budget') await network.requester.ok('limit', '0.000001USD')
  if (reason === 'pause') await Promise.all(providers.map((provider) => provider.ok('provider', 'pause', '--now')))
  if (reason === 'sigterm')
    for (const provider of providers)
      process.kill((await responseJson(network.client(provider).status.$get())).pid, 'SIGTERM')
  await Promise.allSettled(results.values())
  if (reason === 'pause') await Promise.all(providers.map((provider) => provider.ok('provider', 'resume')))
  return results
}

async function follow(run: StoppingRun, started: Promise<void>): Promise<Stopped> {
  try {
    await started
    if (run.row.reason === 'cancel') await run.cancel()
    return await run.stopped()
  } finally {
    await run.close()
  }
}

function expectAsInRow(t: ExecutionContext, row: Row, { view, cause }: Stopped): void {
  const { members, image } = view
  t.deepEqual(members.map(({ name }) => name).toSorted(), providersOf(row).toSorted())
  t.is(image !== undefined, row.sandbox === 'image')
  for (const { payment } of members) t.is(payment === undefined ? 'free' : 'paid', row.payment)
  // A replica is stopped shortly before its time limit if its replacement is ready.
  const isReplaced = row.reason === 'max-time' && ['service', 'map'].includes(row.workload)
  const causes = [...CAUSES[row.reason], ...(isReplaced ? [EndCause.stopped] : [])]
  t.true(causes.includes(cause as EndCause), `it ended with the cause ${String(cause)}`)
}

function expectCheckpoints(t: ExecutionContext, stopped: Stopped): void {
  const { view, log } = stopped
  const processes = processesIn(log)
  t.is(processes.length, view.nodes, log)
  t.notRegex(log, /the script went on/)
  for (const name of processes) {
    t.regex(log, new RegExp(`${name} saved after 1 SIGTERM`))
    t.is(readFileSync(resultFile(stopped, `checkpoint-${name}`), 'utf8'), 'whole')
  }
}

function expectUnfinishedAdapter(t: ExecutionContext, stopped: Stopped): void {
  const adapter = dirname(resultFile(stopped, 'adapter_model.safetensors'))
  const { step } = JSON.parse(readFileSync(join(adapter, 'unfinished.json'), 'utf8')) as { step: number }
  const lastLogged = Number(stopped.log.match(/(?<=step )\d+(?=\/)/g)?.at(-1))
  t.true(step >= lastLogged, `it trained until step ${lastLogged}, but returned step ${step}`)
  t.regex(stopped.log, new RegExp(`saved the adapter of step ${step} `))
}

function resultFile({ folders, log }: Stopped, name: string): string {
  const [file] = globSync(folders.map((folder) => join(folder, '**', name)))
  if (file === undefined) throw new Error(`${name} did not arrive; the log ends with:\n${log.slice(-2000)}`)
  return file
}
