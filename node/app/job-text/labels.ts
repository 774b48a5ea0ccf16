/** Prints a job's log, with the name of the provider before each line. */
import type { JobMember, JobView } from '../../jobs/job.ts'
import { coloured, plain, SGR_SOURCE } from '../format/text.ts'
import type { Sink } from '../terminal/output.ts'

/**
 * Ray's prefix for lines of other processes: `(name pid=12, ip=100.64.0.2)`, which may be coloured. Without `ip`, the process
 * runs on the lead. The member with index i has the mesh address 100.64.(i>>8).(i&255).
 */
const RAY_PREFIX = new RegExp(
  `^(?:${SGR_SOURCE})*\\(([^()]{1,200}?) pid=(\\d+)(?:, ip=100\\.64\\.(\\d{1,3})\\.(\\d{1,3}))?\\)(?:${SGR_SOURCE})* ?`
)

/** With `--per-node`, the lead writes this prefix before each line (`node/lease/runtime/rank-logs.ts`). */
export const RANK_PREFIX = /^\(rank \d{1,3}, ip=100\.64\.(\d{1,3})\.(\d{1,3})\) /

/** Longer lines are cut, so that a log without line breaks does not fill the memory. */
const MAX_LINE_CHARS = 64 * 1024

/** A progress bar rewrites its line without ending it. If nothing else is printed, its state is shown at this interval. */
const BAR_INTERVAL_MS = 10_000

/** Lines with or without a provider prefix, the raw bytes, or each `LabelledLine` as JSON. */
export type LogForm = 'labelled' | 'unlabelled' | 'raw' | 'json'

/** Prints a log as it streams in. */
export interface LogPrinter {
  write: (bytes: Uint8Array) => void
  /** Prints the last line if it has no line break. */
  end: () => void
}

/** A line without its prefixes, and the provider that it comes from. */
export interface LabelledLine {
  provider: string
  text: string
}

type Writer = Pick<JobMember, 'name' | 'index' | 'roles'>

/** Removes the prefixes of a line and finds its provider by the address in them. Without an address it is the lead. */
export function labelLine(text: string, members: readonly Writer[]): LabelledLine {
  const lead = members.find((member) => member.roles.includes('driver')) ?? members[0]
  const at = (high: string | undefined, low: string | undefined): Writer | undefined =>
    low === undefined ? undefined : members.find((one) => one.index === Number(high) * 256 + Number(low))
  const [ranked = '', ...rank] = RANK_PREFIX.exec(text) ?? []
  const line = text.slice(ranked.length)
  const [prefix, name, pid, ...ray] = RAY_PREFIX.exec(line) ?? []
  const member = at(ray[0], ray[1]) ?? at(rank[0], rank[1]) ?? lead
  const rest = prefix === undefined ? line : `(${name} pid=${pid}) ${line.slice(prefix.length)}`
  return {
    provider: member?.name ?? '',
    text: rest.slice(rest.lastIndexOf('\r', rest.length - 2) + 1).replace(/\r$/, '')
  }
}

/** @param members called for each line, since the members of a job are not known from the beginning */
export function logPrinter(
  sink: Sink,
  members: () => readonly Writer[],
  form: LogForm = 'labelled',
  now: () => number = Date.now
): LogPrinter {
  const decoder = new TextDecoder()
  let rest = ''
  let shownAt = now()
  const print = (line: string): void => {
    shownAt = now()
    const all = members()
    const { provider, text } = labelLine(line, all)
    if (form === 'json') return sink.line(JSON.stringify({ provider, text }))
    if (form === 'unlabelled') return sink.line(coloured(text))
    const width = Math.max(0, ...all.map(({ name }) => plain(name).length))
    const at = all.findIndex(({ name }) => name === provider)
    sink.line(`${paint(sink, at)(`[${plain(provider)}]`.padEnd(width + 2))} ${sink.isTerminal ? coloured(text) : text}`)
  }
  return {
    write(bytes) {
      if (form === 'raw') return sink.write(bytes)
      const lines = (rest + decoder.decode(bytes, { stream: true })).split('\n')
      rest = lines.pop() ?? ''
      for (const line of lines) print(line)
      // `rest` is kept, because its beginning names the provider.
      const bar = rest.slice(0, rest.lastIndexOf('\r') + 1)
      if (bar.length > 1 && now() - shownAt >= BAR_INTERVAL_MS) print(bar)
      if (rest.length <= MAX_LINE_CHARS) return
      print(rest)
      rest = ''
    },
    end() {
      if (rest !== '') print(rest)
      rest = ''
    }
  }
}

/** Prints the log of a job from its beginning, and labels each attempt's lines with the providers of that attempt. */
export function jobLogPrinter(
  sink: Sink,
  view: () => Pick<JobView, 'members' | 'logParts'> | undefined,
  form: LogForm
): LogPrinter {
  let writers: readonly Writer[] = []
  let written = 0
  const printer = logPrinter(sink, () => writers, form)
  return {
    write(bytes) {
      const { members = [], logParts = [] } = view() ?? {}
      for (let rest = bytes; rest.length > 0; ) {
        const part = logParts.findLast(({ offset }) => offset <= written)
        const next = logParts.find(({ offset }) => offset > written)
        // An attempt may have been stopped in the middle of a line.
        if (part?.offset === written) printer.end()
        writers = part?.members ?? members
        const piece = next === undefined ? rest : rest.subarray(0, next.offset - written)
        printer.write(piece)
        written += piece.length
        rest = rest.subarray(piece.length)
      }
    },
    end: printer.end
  }
}

/** A provider's colour, by its index in the member list. */
export function paint({ colors }: Pick<Sink, 'colors'>, at: number): (text: string) => string {
  const palette = [colors.cyan, colors.magenta, colors.yellow, colors.green, colors.blue]
  return at < 0 ? colors.dim : (palette[at % palette.length] ?? colors.dim)
}
