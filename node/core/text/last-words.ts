/**
 * Extracts the cause of a failure from the tail of a program's log. The last line is often not it: multi-process
 * programs end with an error that only refers to an earlier one ("see root cause above"), and others print warnings on
 * exit.
 */
import { stripVTControlCharacters } from 'node:util'

/** An error more than this many lines from the end was probably handled, and the program continued. */
const MAX_ERROR_DISTANCE = 30
/** The number of log lines to keep. */
const MAX_KEPT_LINES = 20
/** If the error precedes the kept tail, this many of the kept lines are used for its source location and message. */
const PROBLEM_LINES = 9
const MAX_REASON_CHARS = 400
const ELLIPSIS = '…'

/**
 * Line prefixes added by launchers and loggers, such as `(EngineCore pid=113) ERROR 08-27 22:16:31 [core.py:1365] `.
 */
const PREFIXES = [
  /^\([^()]*\b(?:pid|ip|rank)[= ][^()]*\) /,
  /^\[(?:rank|default)\d+\]: ?/,
  /^(?:CRITICAL|ERROR|WARNING|INFO|DEBUG) [\d-]+ [\d:.]+ (?=\[?[\w./]+:\d+\] )/,
  /^\[?[\w./]+\.py:\d+\] ?/,
  /^ *\| ?/
]
const TRACE = /^\s+File ".+", line \d+|Traceback \(most recent call last\):$/
/** The line after a traceback: `torch.OutOfMemoryError: CUDA out of memory`. */
const EXCEPTION = /^[A-Za-z_][\w.]*(?:\(\w+\))?(?::|$)/

/** Secondary errors, which only refer to an earlier error or report that another process has exited. */
const SECONDARY_ERRORS = [
  /\b(?:see|check)\b.{0,60}\b(?:above|root cause|stack ?trace|traceback|logs?)\b/i,
  /\(\d+ sub-exceptions?\)$/,
  /connection (?:closed|reset|refused) by peer|broken pipe/i,
  /^(?:\w+\.)*(?:ChildFailedError|CalledProcessError|ProcessExitedException|BrokenProcessPool|BrokenPipeError|ConnectionResetError|KeyboardInterrupt|SystemExit|EngineDeadError|ActorDiedError)\b/,
  /^EOFError$/
]
/** Final lines that only say that the program is exiting, for programs without tracebacks. */
const EXIT_MESSAGE =
  /\b(?:exiting|shutting down|cleaning up|abort(?:ed|ing)|core dumped|killed|terminated|exit (?:code|status))\b/i
const ERROR_MESSAGE =
  /\b(?:error|fatal|panic(?:ked)?|exception|failed|failure|cannot|could not|unable|no such|not found|out of memory)\b|what\(\):/i
/** The maximum number of unrelated lines between error lines that belong to the same failure. */
const MAX_GAP_LINES = 2

interface LogLine {
  /** The prefix of the process and logger that wrote the line, to separate interleaved output. */
  source: string
  text: string
}

interface Problem {
  /** The index of the error message's line. */
  at: number
  /** The index of the preceding traceback line that names a file, if there is one. */
  from: number
  /** The message's first line, plus the next one if the first is only a heading. */
  reason: string
}

/** The single line that best explains why a program failed. Undefined if the log is empty. */
export function failureReasonIn(log: readonly string[]): string | undefined {
  const reason = findProblem(log)?.reason
  return reason === undefined || reason.length <= MAX_REASON_CHARS
    ? reason
    : `${reason.slice(0, MAX_REASON_CHARS)}${ELLIPSIS}`
}

/**
 * The log excerpt to keep: the last lines, preceded by those that explain the failure. `failureReasonIn` also works on the
 * excerpt.
 */
export function failureExcerpt(log: readonly string[]): string[] {
  const last = log.slice(-MAX_KEPT_LINES)
  const { from, at } = findProblem(log) ?? {}
  if (from === undefined || at === undefined || from >= log.length - MAX_KEPT_LINES) return last
  const { source } = parse(log[from])
  const nextTraceIndex = log.findIndex((line, index) => index > at && TRACE.test(parse(line).text))
  const isSameSource = (line: string): boolean => parse(line).source === source
  const problem = log
    .slice(from, nextTraceIndex < 0 ? undefined : nextTraceIndex)
    .filter(isSameSource)
    .slice(0, PROBLEM_LINES)
  return [...problem, ELLIPSIS, ...last.slice(problem.length + 1 - MAX_KEPT_LINES)]
}

function findProblem(log: readonly string[]): Problem | undefined {
  const lines = log.map(parse)
  const errors = errorsIn(lines)
  const last = errors.at(-1)
  if (last === undefined || last.at < lines.length - MAX_ERROR_DISTANCE) return problemWithoutTraceback(lines)
  return errors.findLast(({ reason }) => !SECONDARY_ERRORS.some((pattern) => pattern.test(reason))) ?? last
}

/** The exceptions at the ends of all tracebacks. */
function errorsIn(lines: readonly LogLine[]): Problem[] {
  /** For each source, the index of its latest traceback line. */
  const traces = new Map<string, number>()
  return lines.flatMap(({ source, text }, at) => {
    if (TRACE.test(text)) traces.set(source, at)
    const from = traces.get(source) ?? at
    if (from === at || !/^\S/.test(text)) return []
    traces.delete(source)
    if (EXCEPTION.test(text)) return { at, from, reason: withDetail(lines, at) }
    return []
  })
}

/** Some messages start with a heading, followed by an indented line with the actual error. */
function withDetail(lines: readonly LogLine[], at: number): string {
  const { source = '', text = '' } = lines[at] ?? {}
  const next = lines.slice(at + 1).find((line) => line.source === source)
  return next !== undefined && /^\s+[^\s^~]/.test(next.text) && !TRACE.test(next.text)
    ? `${text.trimEnd()} ${next.text.trim()}`
    : text.trimEnd()
}

/**
 * The fallback without a traceback: the last line, or the first of the preceding error lines if the last only reports
 * an exit.
 */
function problemWithoutTraceback(lines: readonly LogLine[]): Problem | undefined {
  const end = lines.findLastIndex(({ text }) => text.trim() !== '')
  const text = lines[end]?.text.trim()
  if (text === undefined) return undefined
  let at = end
  if (EXIT_MESSAGE.test(text))
    for (let index = end; index >= 0 && at - index <= MAX_GAP_LINES + 1; index--)
      if (ERROR_MESSAGE.test(lines[index]?.text ?? '')) at = index
  return { at, from: at, reason: lines[at]?.text.trim() ?? text }
}

function parse(line = ''): LogLine {
  let text = stripVTControlCharacters(line)
  let source = ''
  for (const prefix of PREFIXES) {
    const [found = ''] = prefix.exec(text) ?? []
    text = text.slice(found.length)
    // Strip timestamps, which differ from line to line.
    source += found.replaceAll(/\d\d[-:][\d:.-]+/g, '')
  }
  return { source, text }
}
