/** Checks of attempts that lose members (`minNodes`). */
import { EndCause, ReasonCode } from '../messages/messages.ts'
import { leaseOf, type LogLine, type NumberedLine, recordsOf, type Report, type Rule, getOrCreate } from './rule.ts'

/** End causes that come from the program or its requester. They are never followed by another attempt. */
const FINAL_CAUSES: ReadonlySet<string> = new Set([
  EndCause.succeeded,
  EndCause.failed,
  EndCause.outOfMemory,
  EndCause.stopped,
  EndCause.termOver
])

/**
 * One attempt as one node saw it. `lost` has the line number at which each member was declared lost, and `decided` says
 * whether the outcome has been decided.
 */
const newAttempt = () => ({
  /** Whether this node has journalled Started as the lead, or has taken over. */
  isLead: false,
  lost: new Map<string, number>(),
  decided: false
})
type Attempt = ReturnType<typeof newAttempt>

/** The line number of each start and the cause of each failure, keyed by attempt. */
const newJob = () => ({ started: new Map<number, number>(), failed: new Map<number, string>() })
type Job = ReturnType<typeof newJob>

/**
 * I4: the lead journals a member list with losses before sending it. I7: only the lead of a started attempt marks
 * members as lost, each at most once and before the outcome, and at least `minNodes` remain. I5: a started attempt is
 * followed by another only after a loss, never because of how its program ended.
 */
export function createLossRule(report: Report): Rule {
  const attempts = new Map<string, Attempt>()
  const knownMemberLists = new Set<string>()
  const jobs = new Map<string, Job>()
  const restarted = new Set<string>()
  return {
    see(entry) {
      const { line } = entry
      if (line.event === 'node:restarted') restarted.add(line.node)
      noteRecords(line, attempts, knownMemberLists)
      if (line.event === 'message:received' && line['type'] === 'members')
        knownMemberLists.add(`${line.node} ${leaseOf(line)}`)
      if (
        line.event === 'message:sent' &&
        line['type'] === 'members' &&
        !knownMemberLists.has(`${line.node} ${leaseOf(line)}`)
      )
        report(
          'I4',
          `${line.node} sent members of ${leaseOf(line)} without provider/gangMemberLost in its journal`,
          entry.at
        )
      if (line.event === 'gang:decided')
        getOrCreate(attempts, `${line.node} ${leaseOf(line)}`, newAttempt).decided = true
      if (line.event === 'member:lost')
        checkLoss(getOrCreate(attempts, `${line.node} ${leaseOf(line)}`, newAttempt), entry, report)
      if (!restarted.has(line.node)) checkRetries(jobs, entry, report)
    }
  }
}

function noteRecords(line: LogLine, attempts: Map<string, Attempt>, knownMemberLists: Set<string>): void {
  for (const record of recordsOf(line)) {
    if (record.type === 'provider/gangStarted' || record.type === 'provider/gangTakenOver')
      getOrCreate(attempts, `${line.node} ${leaseOf(record)}`, newAttempt).isLead = true
    if (record.type === 'provider/gangMemberLost') knownMemberLists.add(`${line.node} ${leaseOf(record)}`)
  }
}

function checkLoss({ isLead, lost, decided }: Attempt, { line, at }: NumberedLine, report: Report): void {
  const { node, peer = '' } = line
  const remaining = Number(line['left'] ?? 0)
  const minNodes = Number(line['fewest'] ?? 0)
  // A Ray worker can join again, under a new epoch.
  const stay = `${peer} ${Number(line['lostEpoch'] ?? 0)}`
  const wasUnused =
    'lostEpoch' in line && (line.cause === EndCause.notStarted || line['reasonCode'] === ReasonCode.idle)
  const earlierLossLine = lost.get(stay)
  lost.set(stay, at)
  const lease = leaseOf(line)
  if (!isLead) report('I7', `${node} lost ${peer} of ${lease}, whose start it had not journalled`, at)
  if (earlierLossLine !== undefined) report('I7', `${lease} lost ${peer} twice`, earlierLossLine, at)
  if (peer === node) report('I7', `${node} lost itself in ${lease}`, at)
  if (decided) report('I7', `${lease} lost ${peer} after its outcome`, at)
  if (!wasUnused && (minNodes < 1 || remaining < minNodes))
    report('I7', `${lease} goes on with ${remaining} members, fewer than ${minNodes}`, at)
}

function checkRetries(jobs: Map<string, Job>, { line, at }: NumberedLine, report: Report): void {
  const { event, node, job: id, attempt = 0 } = line
  if (id === undefined || !event.startsWith('job:')) return
  const job = getOrCreate(jobs, `${node} ${id}`, newJob)
  if (event === 'job:started') job.started.set(attempt, at)
  const { cause: failureCause } = line
  if (event === 'job:attempt-failed' && typeof failureCause === 'string') job.failed.set(attempt, failureCause)
  if (event !== 'job:awarded') return
  for (const [earlier, startedAt] of job.started) {
    const cause = job.failed.get(earlier)
    if (earlier >= attempt || (cause !== undefined && !FINAL_CAUSES.has(cause))) continue
    report('I5', `job ${id} began attempt ${attempt} although attempt ${earlier} ${describeEnd(cause)}`, startedAt, at)
  }
}

function describeEnd(cause: string | undefined): string {
  return cause === undefined ? 'had started and was not lost' : `ended ${cause}`
}
