/** Writes the log of a running node to stderr: as text for a terminal, otherwise as JSON lines (pino) for log collectors. */
import type { Config } from '../../core/config/index.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { plain } from '../format/text.ts'
import type { Sink } from '../terminal/output.ts'

/** The levels of pino that are used here. */
export type LogLevel = 'debug' | 'info' | 'warn' | 'error'

export interface NodeLog {
  write: (level: LogLevel, text: string, event?: LogEvent) => void
  /** Writes an event at level debug. */
  event: (event: LogEvent) => void
}

const LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'silent']

/** @param level entries below this level are dropped (`SWARM_LOG_LEVEL`) */
export async function createNodeLog(sink: Sink, level: Config['logLevel']): Promise<NodeLog> {
  return sink.isTerminal ? terminalLog(sink, level) : await pinoLog(sink, level)
}

function terminalLog(sink: Sink, minLevel: Config['logLevel']): NodeLog {
  const { colors } = sink
  const isEnabled = (level: LogLevel): boolean => LEVELS.indexOf(level) >= LEVELS.indexOf(minLevel)
  const line = (at: number, text: string): void =>
    sink.line(`${colors.dim(new Date(at).toTimeString().slice(0, 8))}  ${text}`)
  return {
    write(level, text, event) {
      const colorize = { debug: colors.dim, info: String, warn: colors.yellow, error: colors.red }[level]
      if (isEnabled(level)) line(event?.t ?? Date.now(), colorize(text))
    },
    event(event) {
      if (isEnabled('debug'))
        line(event.t, colors.dim(plain(JSON.stringify({ ...event, t: undefined, mono: undefined, node: undefined }))))
    }
  }
}

async function pinoLog(sink: Sink, level: Config['logLevel']): Promise<NodeLog> {
  const { pino } = await import('pino')
  const log = pino(
    { level, base: { pid: process.pid }, timestamp: pino.stdTimeFunctions.isoTime },
    { write: sink.write }
  )
  return {
    write: (entryLevel, text, event) => log[entryLevel]({ job: event?.job, trace: event?.trace }, text),
    event: ({ t: _t, mono: _mono, node: _node, ...event }) => log.debug(event)
  }
}
