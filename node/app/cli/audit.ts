/**
 * `swarm data where` prints a dataset's audit trail: the providers that have held a copy. `swarm data forget` asks them
 * to delete it.
 */
import { csvLine } from '../../core/text/csv.ts'
import { isFinal } from '../../jobs/audit/holder.ts'
import { responseJson } from '../http/client.ts'
import type { Invocation } from '../command/command.ts'
import { ExitCode } from '../command/exit-codes.ts'
import { ensureNode } from '../connection/background.ts'
import { findNode } from '../connection/connect.ts'
import { coverageText, deletionText, DELETION_DISCLAIMER, untilText } from '../format/deletion.ts'
import { relationText } from '../format/relation.ts'
import { printTable } from '../format/table.ts'
import { plain } from '../format/text.ts'
import { dateTime, shortPeer } from '../format/units.ts'
import type { DeputyWork } from '../remote/deputy-work.ts'
import { findDeputy, hadDeputy } from './places/find-deputy.ts'
import type { Holder, Trail } from './places/trails.ts'
import { waitForDeletions } from './run/progress/deletion.ts'
import { type Output, printJson, warn } from '../terminal/output.ts'
import type { DatasetTrailJson } from '../../jobs/audit/schema.ts'

const CSV_COLUMNS: Record<string, (holder: Holder) => string | undefined> = {
  digest: ({ digest }) => digest,
  provider: ({ name }) => name,
  peer: ({ peer }) => peer,
  relation: ({ relation }) => relation,
  claimed_region: ({ region }) => region,
  job: ({ job }) => job,
  job_name: ({ jobName }) => jobName,
  role: ({ role }) => role,
  attempts: ({ attempts }) => attempts.join(' '),
  from: ({ fromAt }) => isoTime(fromAt),
  job_ended: ({ jobEndedAt }) => isoTime(jobEndedAt),
  confirmed: ({ confirmedAt }) => isoTime(confirmedAt),
  deletion: ({ deletion }) => deletion,
  detail: deletionText,
  from_history: ({ isFromHistory }) => String(isFromHistory),
  // The provider's signed statement. It is written as JSON, because a bare signature that begins with + would be
  // escaped as a spreadsheet formula.
  statement: ({ statement }) => statement && JSON.stringify(statement),
  receipts: ({ receipts }) => receipts.map(({ envelope }) => envelope).join(' '),
  attested_image: ({ attestedImage }) => attestedImage
}

/** Exits with 0 only if the list is complete. */
export async function whereData(invocation: Invocation<{ csv?: true }>): Promise<number> {
  const { args, flags, output } = invocation
  const [name = ''] = args
  using deputy = await findDeputy(invocation)
  const trail = await requestTrail(invocation, deputy, false)
  if (output.json || flags.csv !== true) printTrail(output, trail)
  else {
    output.out.line(csvLine(['dataset', ...Object.keys(CSV_COLUMNS)]))
    for (const holder of trail.holders)
      output.out.line(csvLine([name, ...Object.values(CSV_COLUMNS).map((cell) => cell(holder))]))
    output.err.line(coverageText(trail))
  }
  await printDeputyNotes(invocation, trail, deputy)
  const problem = trail.deputy?.problem
  if (problem === undefined) return isComplete(trail) ? ExitCode.ok : ExitCode.badResult
  warn(output.err, `${problem}, so the list lacks that host and the deputy's jobs; try again later`)
  return ExitCode.badResult
}

/** Exits with 0 only if every provider, and the deputy's host, has confirmed the deletion. */
export async function forgetData(invocation: Invocation<object>): Promise<number> {
  const { args, output } = invocation
  const [name = ''] = args
  using deputy = await findDeputy(invocation)
  const requested = await requestTrail(invocation, deputy, true)
  const latest = await waitForDeletions(async () => await requestTrail(invocation, deputy, false))
  const problem = requested.deputy?.problem ?? latest.deputy?.problem
  const trail = { ...latest, ...(requested.deputy?.problem !== undefined && { deputy: requested.deputy }) }
  printTrail(output, trail)
  await printDeputyNotes(invocation, trail, deputy)
  if (problem !== undefined)
    warn(
      output.err,
      `${problem}, so that host and the deputy's providers may still have ${name}; repeat this command later`
    )
  const unconfirmed = trail.holders.filter((holder) => !isFinal(holder))
  if (unconfirmed.length === 0) return isComplete(trail) ? ExitCode.ok : ExitCode.badResult
  const next = unconfirmed.some((holder) => holder.deputy !== undefined)
    ? 'Repeat this command later.'
    : `This node keeps asking whenever it runs; check with: swarm data where ${name}`
  output.err.line(`${unconfirmed.length} of ${trail.holders.length} deletions are not confirmed. ${next}`)
  return ExitCode.badResult
}

function isComplete({ deputy }: Trail): boolean {
  return deputy?.problem === undefined && deputy?.deletedAt === undefined
}

/** @param isForgetting requests the deletion too */
async function requestTrail(
  invocation: Invocation<object>,
  deputy: DeputyWork | undefined,
  isForgetting: boolean
): Promise<Trail> {
  const [name = ''] = invocation.args
  const client = await ensureNode(await findNode(invocation.flags, invocation.env), invocation)
  const route = client.audit.data[':name']
  const param = { name }
  const request = async (): Promise<DatasetTrailJson> =>
    await (isForgetting ? responseJson(route.forget.$post({ param })) : responseJson(route.$get({ param })))
  if (deputy === undefined)
    return await request().catch(async (error: unknown) => {
      await warnOfRemovedDeputy(invocation)
      throw error
    })
  const { orUnknownName, withDeputyTrail } = await import('./places/trails.ts')
  return await withDeputyTrail(deputy, name, await request().catch(orUnknownName), isForgetting)
}

async function printDeputyNotes(
  invocation: Invocation<object>,
  { holders }: Trail,
  deputy: DeputyWork | undefined
): Promise<void> {
  const { err } = invocation.output
  if (deputy === undefined) return await warnOfRemovedDeputy(invocation)
  const hasResults = holders.some(({ role }) => role === 'host')
  const results = hasResults ? ` Their results and logs stay on ${deputy.host} until it deletes them.` : ''
  err.line(err.colors.dim(`Your deputy's jobs are listed if they got the dataset under this name.${results}`))
  deputy.printWarnings(err)
  const { deletedAt } = deputy.view
  if (deletedAt === undefined) return
  const deletion = `your deputy on ${deputy.host} and its audit trail were deleted by ${dateTime(deletedAt)}`
  warn(err, `${deletion}, so this answer is incomplete: it lacks the providers of that deputy's jobs`)
}

async function warnOfRemovedDeputy(invocation: Invocation<object>): Promise<void> {
  if (await hadDeputy(invocation))
    warn(invocation.output.err, 'the list lacks the jobs of a deputy that you have removed')
}

function printTrail(output: Output, trail: Trail): void {
  if (output.json) return printJson(output, trail)
  const { out, err } = output
  const jobs = isComplete(trail) ? 'recorded job' : 'job whose record is available'
  if (trail.holders.length === 0) err.line(`no ${jobs} has sent ${trail.name} to a provider`)
  else
    printTable(out, trail.holders, [
      { head: 'PROVIDER', least: 10, cell: providerText },
      { head: 'PEER', leaveOut: 2, cell: ({ peer }) => plain(shortPeer(peer)) },
      { head: 'RELATION', cell: (holder) => plain(relationText(holder)) },
      { head: 'CLAIMED REGION', leaveOut: 3, cell: ({ region }) => plain(region) },
      { head: 'JOB', cell: ({ job }) => plain(job) },
      { head: 'FROM', leaveOut: 5, cell: ({ fromAt }) => dateTime(fromAt) },
      { head: 'UNTIL', leaveOut: 4, cell: untilText },
      { head: 'RECEIPTS', leaveOut: 1, right: true, cell: ({ receipts }) => receipts.length },
      { head: 'DELETION', wraps: true, cell: (holder) => plain(deletionText(holder)) }
    ])
  if (trail.holders.some(isFinal)) err.line(DELETION_DISCLAIMER)
  err.line(err.colors.dim(coverageText(trail)))
}

/** A friend's provider is shown by its machine name, since the relation column already names the friend. */
function providerText({ name, knownAs, relation, role }: Holder): string {
  const suffix = { member: '', spare: ' (spare)', host: ' (host of your deputy)' }[role]
  return `${plain(relation === 'stranger' ? (knownAs ?? name) : name)}${suffix}`
}

function isoTime(at: number | undefined): string {
  return at === undefined ? '' : new Date(at).toISOString()
}
