/**
 * Checks the job lifecycle and program starts (invariants I5 to I7) in an event log. `at` and the lists of numbers hold
 * line numbers of the log. Ready and Started are protocol messages, and "gang" means an attempt's members.
 */
import { leaseOf, type LogLine, type NumberedLine, recordsOf, type Report, type Rule, getOrCreate } from './rule.ts'

/**
 * One job's history. `endedKnown` means that the journal has the job's end, either written now or found by a replay.
 */
const newJob = () => ({
  submitted: [] as number[],
  ended: [] as number[],
  endedRecords: [] as number[],
  endedKnown: false,
  results: [] as Array<{ at: number; digest: string }>,
  succeeded: false,
  dryRun: false
})
type JobHistory = ReturnType<typeof newJob>

/** I5: a job has exactly one terminal state. I6: a result is accepted exactly once. */
export function createJobsRule(report: Report, complete: boolean): Rule {
  const jobs = new Map<string, JobHistory>()
  const restarted = new Set<string>()
  return {
    see({ line, at }) {
      if (line.event === 'node:restarted') restarted.add(line.node)
      for (const record of recordsOf(line)) {
        if (record.job === undefined) continue
        const job = getOrCreate(jobs, `${line.node} ${record.job}`, newJob)
        if (record.type === 'requester/submitted') job.submitted.push(at)
        if (record.type === 'requester/ended') job.endedKnown = true
        if (record.type === 'requester/ended' && line.event === 'journal:written') job.endedRecords.push(at)
      }
      if (line.job === undefined || !line.event.startsWith('job:')) return
      const job = getOrCreate(jobs, `${line.node} ${line.job}`, newJob)
      if (line.event === 'job:submitted') job.submitted.push(at)
      if (line.event === 'job:result')
        job.results.push({ at, digest: typeof line['digest'] === 'string' ? line['digest'] : '' })
      if (line.event === 'job:ended') recordEnd(job, line, at)
    },
    end() {
      for (const [key, job] of jobs) checkJob(key, job, report, complete, restarted.has(key.split(' ')[0] ?? ''))
    }
  }
}

function recordEnd(job: JobHistory, line: LogLine, at: number): void {
  job.ended.push(at)
  job.succeeded ||= line['cause'] === 'succeeded'
  job.dryRun ||= line['dryRun'] === true
}

function checkJob(key: string, job: JobHistory, report: Report, complete: boolean, crashed: boolean): void {
  const id = key.split(' ')[1] ?? ''
  const ends = job.ended.length > 1 ? job.ended : job.endedRecords
  if (ends.length > 1) report('I5', `job ${id} ended ${ends.length} times`, ...ends)
  const hasEnded = job.ended.length > 0 || job.endedKnown
  if (complete && job.submitted.length > 0 && !hasEnded) report('I5', `job ${id} never ended`, ...job.submitted)
  if (job.results.length > 1)
    report('I6', `job ${id} accepted ${job.results.length} results`, ...job.results.map((result) => result.at))
  const accepted = job.results.length > 0
  if (job.succeeded && !job.dryRun && !accepted && !crashed)
    report('I6', `job ${id} succeeded without an accepted result`, ...job.ended)
}

const newAttempt = () => ({
  programs: [] as NumberedLine[],
  /**
   * The processes that actually ran, as reported by the effect interpreter. `programs` has the starts that the state
   * machines decided on.
   */
  processes: [] as NumberedLine[],
  /** Nodes that journalled Started. */
  begun: new Set<string>(),
  startRecords: [] as Array<{ node: string; at: number }>,
  /** Members with their committed epochs, from the requester's log. */
  committed: undefined as Map<string, number> | undefined,
  /** For each node, the members whose Ready message it journalled. */
  readys: new Map<string, Set<string>>(),
  /** For each node, the Ready messages that it received, as `from@epoch`. */
  received: new Map<string, Set<string>>(),
  receipts: [] as number[],
  started: false
})
type Attempt = ReturnType<typeof newAttempt>

/** Events that matter for the start of a program. */
const START_EVENTS: ReadonlySet<string> = new Set([
  'program:started',
  'program:running',
  'receipt:issued',
  'message:sent',
  'message:received',
  'job:committed'
])

/**
 * I7: the program starts once per attempt, or once per member if the lines have a `rank`. All members must have sent
 * Ready under their committed epochs. Nothing is billed without a start.
 */
export function createStartRule(report: Report): Rule {
  const attempts = new Map<string, Attempt>()
  return {
    see(entry) {
      const { line, at } = entry
      for (const record of recordsOf(line)) {
        const attempt = getOrCreate(attempts, leaseOf(record), newAttempt)
        if (record.type === 'provider/gangStarted') attempt.started = true
        if (record.type === 'provider/gangStarted' && line.event === 'journal:written')
          attempt.startRecords.push({ node: line.node, at })
        if (record.type === 'provider/leaseStarted' || record.type === 'provider/gangStarted')
          attempt.begun.add(line.node)
        if (record.type === 'provider/gangReady') add(attempt.readys, line.node, record.peer ?? '')
      }
      if (line.job === undefined || !START_EVENTS.has(line.event)) return
      const attempt = getOrCreate(attempts, leaseOf(line), newAttempt)
      if (line.event === 'program:started') attempt.programs.push(entry)
      if (line.event === 'program:running') attempt.processes.push(entry)
      if (line.event === 'receipt:issued') attempt.receipts.push(at)
      // The log of the lead may have a gap.
      if (line.event.startsWith('message:') && line['type'] === 'started') attempt.started = true
      if (line.event === 'job:committed') attempt.committed = membersOf(line)
      if (line.event === 'message:received' && line['type'] === 'ready')
        add(attempt.received, line.node, `${String(line['from'])}@${line.epoch ?? 0}`)
    },
    end() {
      for (const [lease, attempt] of attempts) checkStart(lease, attempt, report)
    }
  }
}

function checkStart(lease: string, attempt: Attempt, report: Report): void {
  const { programs, processes, startRecords, receipts } = attempt
  const duplicateStarts = findDuplicates(programs)
  if (duplicateStarts !== undefined)
    report('I7', `the program of ${lease} was started ${duplicateStarts.length} times`, ...duplicateStarts)
  else if (startRecords.length > 1)
    report('I7', `${lease} was started ${startRecords.length} times`, ...startRecords.map((row) => row.at))
  const duplicateRuns = findDuplicates(processes)
  if (duplicateRuns !== undefined)
    report('I7', `the program of ${lease} ran ${duplicateRuns.length} times`, ...duplicateRuns)
  for (const { line, at } of programs) {
    // The lead collects the Ready messages. With ranks, the other members start after its Started message.
    if (line['rank'] !== undefined && !attempt.begun.has(line.node))
      report('I7', `the program of ${lease} was started at ${line.node}, which had not Started`, at)
    if (line['rank'] !== undefined && !startRecords.some(({ node }) => node === line.node)) continue
    const missing = missingReadys(attempt, line)
    if (missing.length > 0)
      report('I7', `the program of ${lease} was started without Ready of ${missing.join(', ')}`, at)
  }
  if (receipts.length > 0 && programs.length === 0 && !attempt.started)
    report('I7', `${lease} was billed without a start`, ...receipts)
}

/** The line numbers of duplicate starts: per member if the lines have a rank, otherwise per attempt. */
function findDuplicates(entries: NumberedLine[]): number[] | undefined {
  const isUnranked = entries.some(({ line }) => line['rank'] === undefined)
  const groups = isUnranked ? [entries] : [...Map.groupBy(entries, ({ line }) => line.node).values()]
  return groups.find((group) => group.length > 1)?.map(({ at }) => at)
}

/**
 * Members for which the node that started the program had not received or journalled a Ready with the committed epoch.
 */
function missingReadys(attempt: Attempt, program: LogLine): string[] {
  const ready = attempt.readys.get(program.node) ?? new Set()
  const received = attempt.received.get(program.node) ?? new Set()
  if (attempt.committed === undefined) {
    const count = Number(program['members'] ?? 1)
    return ready.size >= count ? [] : [`${count - ready.size} members`]
  }
  return [...attempt.committed].flatMap(([peer, epoch]) => {
    const wasReceived = peer === program.node || received.has(`${peer}@${epoch}`)
    return ready.has(peer) && wasReceived ? [] : [peer]
  })
}

function membersOf(line: LogLine): Map<string, number> {
  const members = Array.isArray(line['members']) ? (line['members'] as Array<{ peer: string; epoch: number }>) : []
  return new Map(members.map(({ peer, epoch }) => [peer, epoch]))
}

function add(map: Map<string, Set<string>>, key: string, value: string): void {
  getOrCreate(map, key, () => new Set()).add(value)
}
