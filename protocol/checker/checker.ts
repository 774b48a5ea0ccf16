/**
 * Checks the recorded event logs of simulations, testnets and crash tests for violations of the invariants I1 to I9,
 * I16 to I20, I22 and I23. I10 (nothing of a job remains after cleanup) concerns the host and is tested there.
 * `protocol/README.md` defines the invariants in section 11, and the log in section 12.
 */
import { createJobsRule, createStartRule } from './jobs.ts'
import { createLossRule } from './losses.ts'
import { createJournaledRule, createReplayRule } from './journaled.ts'
import { type CheckOptions, type LogLine, type Rule, type Violation, leaseOf, recordsOf } from './rule.ts'
import { createUnitsRule } from './units.ts'
import { createSpendingRule } from './spending.ts'
import { createUnpaidWorkRule, createVoucherRule } from './earnings.ts'
import { createCeilingRule } from './prices.ts'
import { createSplitRule } from './split.ts'
import { createTermRule } from './terms.ts'
import { createTotalRule } from './total.ts'

export type { CheckOptions, Invariant, LogLine, Violation } from './rule.ts'

/** Checks a log line by line, for logs that are too long for memory. */
export type Checker = ReturnType<typeof createChecker>

/** Each node's lines must arrive in the order it wrote them. Lines of different nodes may be interleaved. */
export function createChecker(options: CheckOptions = {}) {
  const violations: Violation[] = []
  const report = (invariant: Violation['invariant'], message: string, ...lines: number[]) => {
    violations.push({ invariant, message, lines })
  }
  const rules: Rule[] = [
    createUnitsRule(report, options.slackMs ?? 1_000),
    createJournaledRule(report),
    createJobsRule(report, options.complete === true),
    createStartRule(report),
    createLossRule(report),
    createSplitRule(report),
    createTotalRule(report),
    createTermRule(report),
    createReplayRule(report),
    createSpendingRule(report),
    createVoucherRule(report),
    createUnpaidWorkRule(report),
    createCeilingRule(report)
  ]
  const filterGaps = createGapFilter()
  let at = 0
  return {
    see(rawLine: LogLine) {
      at += 1
      const line = filterGaps(rawLine)
      if (line === undefined) return
      const entry = { line, at }
      for (const rule of rules) rule.see(entry)
    },
    /** Returns all violations. Call it once, after the last line. */
    end() {
      for (const rule of rules) rule.end?.()
      return violations
    }
  }
}

/** Checks a whole log. */
export function checkHistory(lines: Iterable<LogLine>, options: CheckOptions = {}): Violation[] {
  const checker = createChecker(options)
  for (const line of lines) checker.see(line)
  return checker.end()
}

/**
 * Parses a log of JSON lines. An incomplete last line, as a crash leaves it, is ignored. Any other invalid line throws
 * a SyntaxError with its number.
 */
export function parseLog(text: string): LogLine[] {
  const rows = text.split('\n')
  return rows.flatMap((row, at) => {
    if (row.trim() === '') return []
    try {
      return [JSON.parse(row) as LogLine]
    } catch (cause) {
      if (at >= rows.length - 1) return []
      throw new SyntaxError(`line ${at + 1} of the event log is not JSON`, { cause })
    }
  })
}

/** Formats a violation as one line: `I2 (lines 3, 9): unit …`. */
export function describeViolation({ invariant, message, lines }: Violation): string {
  return `${invariant} (${lines.length === 1 ? 'line' : 'lines'} ${lines.join(', ')}): ${message}`
}

/**
 * Filters out what cannot be checked after a gap in a node's log (`events:lost`): its lines about attempts that began
 * earlier. The gap is treated as a restart, since the node's holds (short reservations of units) are then unknown.
 * @returns a function from a line to the line to check, or to undefined
 */
function createGapFilter(): (line: LogLine) => LogLine | undefined {
  /** For each node with a gap, the jobs and attempts that began after its latest gap. */
  const startedAfterGap = new Map<string, Set<string>>()
  return (line) => {
    if (line.event === 'events:lost') {
      startedAfterGap.set(line.node, new Set())
      return { ...line, event: 'node:restarted' }
    }
    const startedIds = startedAfterGap.get(line.node)
    if (startedIds === undefined) return line
    if (line.event === 'message:received' && line['type'] === 'jobOffer') startedIds.add(leaseOf(line))
    const isAfterGap = (subject: { lease?: unknown; job?: string; attempt?: number }): boolean =>
      startedIds.has(leaseOf(subject)) || startedIds.has(subject.job ?? '')
    const records = recordsOf(line)
    for (const { type, job = '' } of records) if (type === 'requester/submitted') startedIds.add(job)
    if (records.length > 0) return { ...line, records: records.filter(isAfterGap) }
    return line.job === undefined || isAfterGap(line) ? line : undefined
  }
}
