/** Checks of attempts that lose members (`minNodes`). */
import { EndCause } from '../messages/messages.ts'
import { leaseOf, type LogLine, type Numbered, recordsOf, type Report, type Rule, valueAt } from './rule.ts'

/** Causes that come from the program or its requester. After these there is no other attempt. */
const OWN_ENDS: ReadonlySet<string> = new Set([
  EndCause.succeeded,
  EndCause.failed,
  EndCause.outOfMemory,
  EndCause.stopped,
  EndCause.termOver
])

const newAttempt = () => ({
  /** Whether this node has journalled Started as the lead, or has taken over. */
  isLead: false,
  lost: new Map<string, number>(),
  decided: false
})
type Attempt = ReturnType<typeof newAttempt>

/** Lines of starts, and causes of failures, by attempt. */
const newJob = () => ({ started: new Map<number, number>(), failed: new Map<number, string>() })
type Job = ReturnType<typeof newJob>

/**
 * I4: a member list with losses is journalled by the lead before it is sent. I7: only the lead of a started attempt
 * counts members as lost, each once, before the outcome, and at least `minNodes` are left. I5: an attempt that had
 * started is followed by another one only after a loss, never because of how its program ended.
 */
export function createLossRule(report: Report): Rule {
  const attempts = new Map<string, Attempt>()
  const lists = new Set<string>()
  const jobs = new Map<string, Job>()
  const restarted = new Set<string>()
  return {
    see(entry) {
      const { line } = entry
      if (line.event === 'node:restarted') restarted.add(line.node)
      noteRecords(line, attempts, lists)
      if (line.event === 'message:received' && line['type'] === 'members') lists.add(`${line.node} ${leaseOf(line)}`)
      if (line.event === 'message:sent' && line['type'] === 'members' && !lists.has(`${line.node} ${leaseOf(line)}`))
        report(
          'I4',
          `${line.node} sent members of ${leaseOf(line)} without provider/gangMemberLost in its journal`,
          entry.at
        )
      if (line.event === 'gang:decided') valueAt(attempts, `${line.node} ${leaseOf(line)}`, newAttempt).decided = true
      if (line.event === 'member:lost')
        checkLoss(valueAt(attempts, `${line.node} ${leaseOf(line)}`, newAttempt), entry, report)
      if (!restarted.has(line.node)) followJob(jobs, entry, report)
    }
  }
}

function noteRecords(line: LogLine, attempts: Map<string, Attempt>, lists: Set<string>): void {
  for (const record of recordsOf(line)) {
    if (record.type === 'provider/gangStarted' || record.type === 'provider/gangTakenOver')
      valueAt(attempts, `${line.node} ${leaseOf(record)}`, newAttempt).isLead = true
    if (record.type === 'provider/gangMemberLost') lists.add(`${line.node} ${leaseOf(record)}`)
  }
}

function checkLoss({ isLead, lost, decided }: Attempt, { line, at }: Numbered, report: Report): void {
  const { node, peer = '' } = line
  const left = Number(line['left'] ?? 0)
  const fewest = Number(line['fewest'] ?? 0)
  const before = lost.get(peer)
  lost.set(peer, at)
  const lease = leaseOf(line)
  if (!isLead) report('I7', `${node} lost ${peer} of ${lease}, whose start it had not journalled`, at)
  if (before !== undefined) report('I7', `${lease} lost ${peer} twice`, before, at)
  if (peer === node) report('I7', `${node} lost itself in ${lease}`, at)
  if (decided) report('I7', `${lease} lost ${peer} after its outcome`, at)
  if (fewest < 1 || left < fewest) report('I7', `${lease} goes on with ${left} members, fewer than ${fewest}`, at)
}

function followJob(jobs: Map<string, Job>, { line, at }: Numbered, report: Report): void {
  const { event, node, job: id, attempt = 0 } = line
  if (id === undefined || !event.startsWith('job:')) return
  const job = valueAt(jobs, `${node} ${id}`, newJob)
  if (event === 'job:started') job.started.set(attempt, at)
  const { cause: why } = line
  if (event === 'job:attempt-failed' && typeof why === 'string') job.failed.set(attempt, why)
  if (event !== 'job:awarded') return
  for (const [earlier, startedAt] of job.started) {
    const cause = job.failed.get(earlier)
    if (earlier >= attempt || (cause !== undefined && !OWN_ENDS.has(cause))) continue
    report('I5', `job ${id} began attempt ${attempt} although attempt ${earlier} ${ending(cause)}`, startedAt, at)
  }
}

function ending(cause: string | undefined): string {
  return cause === undefined ? 'had started and was not lost' : `ended ${cause}`
}
