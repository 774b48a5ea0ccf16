/** Attributes the output of one AVA process to its test files. */
import { readTapLine, skipReason, type Totals } from './tap.ts'

/** The result of one test file. */
export interface FileResult {
  file: string
  /** False if a test of the file failed, or if a failed hook or a crash of its worker may have kept one from running. */
  ok: boolean
  totals: Totals
  /** The titles of skipped tests, each of which states its missing prerequisite. */
  skips: string[]
  failures: Failure[]
  ms: number
}

/** A failed test and the first lines of AVA's output about it. */
export interface Failure {
  title: string
  lines: string[]
}

/** Enough for a message, a diff and a stack trace. The complete output is printed earlier, when the test fails. */
const FAILURE_LINES = 200

const MARKS = { passed: '✓', failed: '✗', skipped: '-', todo: '…' }

/** Counts the results itself, because AVA's summary counts `test.failing` twice. */
export class Tally {
  readonly #results: FileResult[]
  readonly #print: (line: string) => void
  /** The file that reported last, and when. */
  #last: { result: FileResult | undefined; atMs: number }
  /** The failure that further output belongs to. */
  #failure: Failure | undefined

  constructor(files: string[], startMs: number, print: (line: string) => void) {
    this.#results = files.map(emptyResult)
    this.#print = print
    this.#last = { result: this.#results[0], atMs: startMs }
  }

  /** Reads and prints a line of `ava --tap`. */
  read(line: string, nowMs: number): void {
    const parsed = readTapLine(line)
    if (parsed.type === 'frame') return
    if (parsed.type === 'detail') {
      this.#print(`    ${parsed.text}`)
      if (this.#failure !== undefined && this.#failure.lines.length < FAILURE_LINES)
        this.#failure.lines.push(parsed.text)
      return
    }
    const { type, title } = parsed
    const result = this.#results.find(({ file }) => title.startsWith(titlePrefix(file)))
    if (result === undefined) return this.#fail(this.#filesAffectedByCrash(title), title)
    this.#chargeTime(result, nowMs)
    if (type === 'failed') return this.#fail([result], title)
    // A test that is skipped without a reason has been disabled, which counts as a failure.
    if (type === 'skipped' && skipReason(title) === undefined)
      return this.#fail([result], `${title}: skipped without a reason; its title must say what it needs: [needs root]`)
    this.#failure = undefined
    result.totals[type]++
    if (type === 'skipped') result.skips.push(title)
    this.#print(`  ${MARKS[type]} ${title}`)
  }

  /** AVA knows a worker by its first file. */
  get workerName(): string {
    const [first, ...others] = this.#results
    return `${first?.file}${others.length === 0 ? '' : ` and ${others.length} more in its worker`}`
  }

  /** Counts a failure that no single test has reported. */
  failWorker(problem: string, lines: string[] = []): void {
    this.#fail(this.#results, `${this.workerName}: ${problem}`, lines)
  }

  /**
   * Returns the results. If AVA failed although no test did, that counts as a failure. So does a file that has
   * reported nothing.
   * @param exitStatus AVA's exit code, or the signal that killed it
   */
  end(exitStatus: number | string, nowMs: number): FileResult[] {
    const results = this.#results
    if (this.#last.result !== undefined) this.#chargeTime(this.#last.result, nowMs)
    // AVA exits with 1 after a failed test. With any other status, it has not run all tests.
    if (exitStatus !== 0 && (exitStatus !== 1 || results.every(({ ok }) => ok)))
      this.failWorker(`AVA ended with ${exitStatus}`)
    for (const result of results) {
      const isSilent = Object.values(result.totals).every((count) => count === 0)
      if (isSilent && result.ok) this.#fail([result], `${result.file}: no test ran`)
    }
    return results
  }

  /**
   * Charges the time since the last result to this file. That is accurate for system tests, which run one at a time.
   */
  #chargeTime(result: FileResult, nowMs: number): void {
    result.ms += nowMs - this.#last.atMs
    this.#last = { result, atMs: nowMs }
  }

  /** A crash affects all files. The one named in its title comes first. */
  #filesAffectedByCrash(title: string): FileResult[] {
    const isNamed = ({ file }: FileResult): boolean => title.includes(file)
    return [...this.#results.filter(isNamed), ...this.#results.filter((result) => !isNamed(result))]
  }

  /** Counts one failure, for the first of the files that it affects. */
  #fail(affected: FileResult[], title: string, lines: string[] = []): void {
    for (const result of affected) result.ok = false
    this.#failure = { title, lines }
    const [first] = affected
    if (first !== undefined) {
      first.totals.failed++
      first.failures.push(this.#failure)
    }
    this.#print(describeFailure(this.#failure))
  }
}

export function describeFailure({ title, lines }: Failure): string {
  return [`  ${MARKS.failed} ${title}`, ...lines.map((line) => `    ${line}`)].join('\n')
}

/** The prefix of the test titles of a file. See ava-main.ts. */
export function titlePrefix(file: string): string {
  return `${file.replace(/\.test\.[jt]s$/, '').replaceAll('/', ' › ')} › `
}

export function emptyResult(file: string): FileResult {
  return { file, ok: true, totals: { passed: 0, failed: 0, skipped: 0, todo: 0 }, skips: [], failures: [], ms: 0 }
}
