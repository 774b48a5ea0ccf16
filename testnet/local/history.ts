/** Reads the event logs of nodes and checks their invariants. */
import { existsSync, readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { createChecker, type LogLine, parseLog, type Violation } from '../../protocol/checker/checker.ts'
import { TestnetError } from './command.ts'

/** The files of an event log, oldest first. */
export function eventFiles(dataDir: string): string[] {
  const file = join(dataDir, 'events.ndjson')
  return [`${file}.3`, `${file}.2`, `${file}.1`, file].filter((path) => existsSync(path))
}

/** The lines of a node's event log, oldest first. */
export function eventLines(dataDir: string): LogLine[] {
  return eventFiles(dataDir).flatMap((path) => parseLog(readFileSync(path, 'utf8')))
}

/** What the checker found in several event logs. */
export interface CheckResult {
  /** The number of lines checked. */
  lines: number
  violations: Violation[]
  /** The violations as text, like `I1 (amber-badger/events.ndjson:12, …): message`. */
  named: string[]
}

/**
 * Checks several event logs together.
 * @param dataDirs the nodes' data directories. If a node has several, list them oldest first.
 * @throws TestnetError ERR_TESTNET_LOG if a log is corrupt
 */
export function checkEventLogs(dataDirs: readonly string[], slackMs: number): CheckResult {
  const checker = createChecker({ slackMs })
  // `before` is the total number of lines in the preceding files.
  const files: Array<{ path: string; before: number }> = []
  let lines = 0
  for (const path of dataDirs.flatMap(eventFiles)) {
    files.push({ path, before: lines })
    for (const line of readLogLines(path)) {
      checker.see(line)
      lines++
    }
  }
  const formatLocation = (lineNumber: number): string => {
    const { path, before } = files.findLast((file) => file.before < lineNumber) ?? { path: '?', before: 0 }
    return `${join(basename(dirname(path)), basename(path))}:${lineNumber - before}`
  }
  const violations = checker.end()
  const descriptions = violations.map(
    ({ invariant, message, lines: lineNumbers }) =>
      `${invariant} (${lineNumbers.map(formatLocation).join(', ')}): ${message}`
  )
  return { lines, violations, named: descriptions }
}

function readLogLines(path: string): LogLine[] {
  try {
    return parseLog(readFileSync(path, 'utf8'))
  } catch (cause) {
    const { message } = cause as Error
    throw new TestnetError('ERR_TESTNET_LOG', `${path}: ${message}; its node's history cannot be checked`, { cause })
  }
}
