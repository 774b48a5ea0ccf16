/** Prints a job's log, with the name of the provider before each line. */
import type { JobMember, JobView } from '../../jobs/job.ts'
import { coloured, plain, SGR_SOURCE } from '../format/text.ts'
import type { Sink } from '../terminal/output.ts'
import { LogCursor } from '../../core/text/log-gap.ts'

/**
 * Ray's prefix for lines of other processes: `(name pid=12, ip=100.64.0.2)`, which may be coloured. Without `ip`, the process
 * runs on the lead. The member with index i has the mesh address 100.64.(i>>8).(i&255).
 */
const RAY_PREFIX = new RegExp(
  `^(?:${SGR_SOURCE})*\\(([^()]{1,200}?) pid=(\\d+)(?:, ip=100\\.64\\.(\\d{1,3})\\.(\\d{1,3}))?\\)(?:${SGR_SOURCE})* ?`
)

/** With `--per-node`, the lead writes this prefix before each line (`node/lease/runtime/rank-logs.ts`). */
export const RANK_PREFIX = /^\(rank \d{1,3}, ip=100\.64\.(\d{1,3})\.(\d{1,3})\) /

/** Lines without a prefix or a control character are the lead's, and are printed as they are. Most chunks have only those. */
const SPECIAL_TEXT = /^\(|[^\P{Cc}\t\n]/mu

/** Longer lines are split, so that a log without line breaks cannot exhaust memory. */
const MAX_LINE_CHARS = 64 * 1024

/** A progress bar rewrites its line without ending it. If nothing else is printed, its state is shown at this interval. */
const BAR_INTERVAL_MS = 10_000

/**
 * Lines with or without a provider prefix, the raw bytes, or each `LabelledLine` as JSON. `brief` has the prefix only if
 * there are several providers.
 */
export type LogForm = 'labelled' | 'unlabelled' | 'brief' | 'raw' | 'json'

/** Prints a log as it streams in. */
export interface LogPrinter {
  write: (bytes: Uint8Array) => void
  /** Prints the last line if it has no line break. */
  end: () => void
}

/** A log line without its prefixes, and the provider that it came from. */
export interface LabelledLine {
  provider: string
  text: string
}

type LogSource = Pick<JobMember, 'name' | 'index' | 'roles' | 'formerStays'>

/**
 * Strips a line's prefixes, and finds its provider from the mesh address in them. Lines without an address come from
 * the lead, whose role is named `driver`.
 */
export function labelLine(text: string, members: readonly LogSource[]): LabelledLine {
  const lead = members.find((member) => member.roles.includes('driver')) ?? members[0]
  const memberAtAddress = (high: string | undefined, low: string | undefined): LogSource | undefined =>
    low === undefined
      ? undefined
      : members.find((one) =>
          [one, ...(one.formerStays ?? [])].some(({ index }) => index === Number(high) * 256 + Number(low))
        )
  const [rankPrefix = '', ...rankAddress] = RANK_PREFIX.exec(text) ?? []
  const line = text.slice(rankPrefix.length)
  const [prefix, name, pid, ...rayAddress] = RAY_PREFIX.exec(line) ?? []
  const member =
    memberAtAddress(rayAddress[0], rayAddress[1]) ?? memberAtAddress(rankAddress[0], rankAddress[1]) ?? lead
  const rest = prefix === undefined ? line : `(${name} pid=${pid}) ${line.slice(prefix.length)}`
  return {
    provider: member?.name ?? '',
    text: rest.slice(rest.lastIndexOf('\r', rest.length - 2) + 1).replace(/\r$/, '')
  }
}

/**
 * Prints the complete lines of each chunk with one call of `sink.line`.
 * @param members called for each chunk, since a job's members are not known at the start
 */
export function logPrinter(
  sink: Sink,
  members: () => readonly LogSource[],
  form: LogForm = 'labelled',
  now: () => number = Date.now
): LogPrinter {
  const decoder = new TextDecoder()
  let partialLine = ''
  let lastPrintedAt = now()
  const print = (lines: string): void => {
    lastPrintedAt = now()
    sink.line(formatLines(lines, members(), form, sink))
  }
  return {
    write(bytes) {
      if (form === 'raw') return sink.write(bytes)
      const text = partialLine + decoder.decode(bytes, { stream: true })
      const lastBreak = text.lastIndexOf('\n')
      partialLine = text.slice(lastBreak + 1)
      if (lastBreak >= 0) print(text.slice(0, lastBreak))
      // Keep the partial line, because its prefix names the provider.
      const bar = partialLine.slice(0, partialLine.lastIndexOf('\r') + 1)
      if (bar.length > 1 && now() - lastPrintedAt >= BAR_INTERVAL_MS) print(bar)
      if (partialLine.length <= MAX_LINE_CHARS) return
      print(partialLine)
      partialLine = ''
    },
    end() {
      if (partialLine !== '') print(partialLine)
      partialLine = ''
    }
  }
}

/** @param lines separated by line breaks, with none at the end */
function formatLines(lines: string, members: readonly LogSource[], form: LogForm, sink: Sink): string {
  const labelled = (): LabelledLine[] => lines.split('\n').map((line) => labelLine(line, members))
  if (form === 'json')
    return labelled()
      .map((line) => JSON.stringify(line))
      .join('\n')
  const labels =
    form === 'unlabelled' || (form === 'brief' && members.length <= 1) ? undefined : labelsOf(members, sink)
  const labelOf = (provider: string): string => labels?.get(provider) ?? ''
  if (!SPECIAL_TEXT.test(lines)) {
    const label = labelOf(labelLine('', members).provider)
    return label === '' ? lines : label + lines.split('\n').join(`\n${label}`)
  }
  const isSanitised = sink.isTerminal || form === 'unlabelled'
  return labelled()
    .map(({ provider, text }) => labelOf(provider) + (isSanitised ? coloured(text) : text))
    .join('\n')
}

/** What is printed before the lines of each provider, by its name. Without members, lines have the provider ''. */
function labelsOf(members: readonly LogSource[], sink: Sink): Map<string, string> {
  const names = members.map(({ name }) => name)
  const width = Math.max(0, ...names.map((name) => plain(name).length))
  const labelOf = (name: string): string =>
    `${providerColor(sink, names.indexOf(name))(`[${plain(name)}]`.padEnd(width + 2))} `
  return new Map(['', ...names].map((name) => [name, labelOf(name)]))
}

/**
 * Prints the log of a job, and labels each attempt's lines with the providers of that attempt.
 * @param cursor where in the log the first chunk begins. The printer advances it
 */
export function jobLogPrinter(
  sink: Sink,
  view: () => Pick<JobView, 'members' | 'logParts'> | undefined,
  form: LogForm,
  cursor = new LogCursor()
): LogPrinter {
  let sources: readonly LogSource[] = []
  const printer = logPrinter(sink, () => sources, form)
  return {
    write(bytes) {
      const { members = [], logParts = [] } = view() ?? {}
      for (let rest = bytes; rest.length > 0; ) {
        const part = logParts.findLast(({ offset }) => offset <= cursor.offset)
        const next = logParts.find(({ offset }) => offset > cursor.offset)
        // An attempt may have been stopped in the middle of a line.
        if (part?.offset === cursor.offset) printer.end()
        sources = part?.members ?? members
        const chunk = next === undefined ? rest : rest.subarray(0, next.offset - cursor.offset)
        printer.write(chunk)
        cursor.advance(chunk)
        rest = rest.subarray(chunk.length)
      }
    },
    end: printer.end
  }
}

/** A provider's colour, by its index in the member list. */
export function providerColor({ colors }: Pick<Sink, 'colors'>, memberIndex: number): (text: string) => string {
  const palette = [colors.cyan, colors.magenta, colors.yellow, colors.green, colors.blue]
  return memberIndex < 0 ? colors.dim : (palette[memberIndex % palette.length] ?? colors.dim)
}
