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
import { waitForDeletions } from './run/progress/deletion.ts'
import { type Output, printJson } from '../terminal/output.ts'
import type { DatasetTrailJson } from '../../jobs/audit/schema.ts'

const CSV_COLUMNS: Record<string, (holder: DatasetTrailJson['holders'][number]) => string | undefined> = {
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

export async function whereData(invocation: Invocation<{ csv?: true }>): Promise<void> {
  const { args, flags, env, output } = invocation
  const [name = ''] = args
  const client = await ensureNode(await findNode(flags, env), invocation)
  const trail = await responseJson(client.audit.data[':name'].$get({ param: { name } }))
  if (output.json || flags.csv !== true) return printTrail(output, trail)
  output.out.line(csvLine(['dataset', ...Object.keys(CSV_COLUMNS)]))
  for (const holder of trail.holders)
    output.out.line(csvLine([name, ...Object.values(CSV_COLUMNS).map((cell) => cell(holder))]))
  output.err.line(coverageText(trail))
}

/** Exits with 0 only if every provider has confirmed the deletion. */
export async function forgetData(invocation: Invocation<object>): Promise<number> {
  const { args, flags, env, output } = invocation
  const [name = ''] = args
  const client = await ensureNode(await findNode(flags, env), invocation)
  const route = client.audit.data[':name']
  await responseJson(route.forget.$post({ param: { name } }))
  const trail = await waitForDeletions(async () => await responseJson(route.$get({ param: { name } })))
  printTrail(output, trail)
  const unconfirmedCount = trail.holders.filter((holder) => !isFinal(holder)).length
  if (unconfirmedCount === 0) return ExitCode.ok
  output.err.line(
    `${unconfirmedCount} of ${trail.holders.length} deletions are not confirmed. This node keeps asking whenever it runs; check with: swarm data where ${name}`
  )
  return ExitCode.badResult
}

function printTrail(output: Output, trail: DatasetTrailJson): void {
  if (output.json) return printJson(output, trail)
  const { out, err } = output
  if (trail.holders.length === 0) err.line(`no recorded job has sent ${trail.name} to a provider`)
  else
    printTable(out, trail.holders, [
      { head: 'PROVIDER', least: 10, cell: providerText },
      { head: 'PEER', leaveOut: 2, cell: ({ peer }) => shortPeer(peer) },
      { head: 'RELATION', cell: relationText },
      { head: 'CLAIMED REGION', leaveOut: 3, cell: ({ region }) => plain(region) },
      { head: 'JOB', cell: ({ job }) => job },
      { head: 'FROM', leaveOut: 5, cell: ({ fromAt }) => dateTime(fromAt) },
      { head: 'UNTIL', leaveOut: 4, cell: untilText },
      { head: 'RECEIPTS', leaveOut: 1, right: true, cell: ({ receipts }) => receipts.length },
      { head: 'DELETION', wraps: true, cell: (holder) => plain(deletionText(holder)) }
    ])
  if (trail.holders.some(isFinal)) err.line(DELETION_DISCLAIMER)
  err.line(err.colors.dim(coverageText(trail)))
}

/** A friend's provider is shown by its machine name, since the relation column already names the friend. */
function providerText({ name, knownAs, relation, role }: DatasetTrailJson['holders'][number]): string {
  return `${plain(relation === 'stranger' ? (knownAs ?? name) : name)}${role === 'spare' ? ' (spare)' : ''}`
}

function isoTime(at: number | undefined): string {
  return at === undefined ? '' : new Date(at).toISOString()
}
