/** The output of a command: its result goes to stdout, everything else to stderr. Only terminals get colours. */
import picocolors from 'picocolors'

/** Functions that colour text, or return it unchanged if there are no colours. */
export type Colors = ReturnType<typeof picocolors.createColors>

/** Where a command writes to: stdout or stderr. */
export interface Sink {
  /** Writes text or bytes without a line break. */
  write: (text: string | Uint8Array) => void
  line: (text?: string) => void
  colors: Colors
  isTerminal: boolean
  /** Width in characters: 80 if it is not a terminal. */
  width: number
  /** Set while a job is followed in a terminal without `--verbose`. Routine steps are then left out. */
  isBrief?: boolean
}

/** Both outputs. With `json`, stdout has nothing but JSON. */
export interface Output {
  json: boolean
  out: Sink
  err: Sink
}

/** The caller must sanitise untrusted text with `plain` first. */
export function warn(err: Sink, text: string): void {
  err.line(`${err.colors.yellow('warning:')} ${text}`)
}

let rewrite: ((message: string) => string) | undefined

/** Installs a transform for all later stderr lines. `--on` uses it to add its flag to suggested commands. */
export function rewriteMessages(change: typeof rewrite): void {
  rewrite = change
}

/** Whether the command runs with `--on`. */
export function isOnHost(): boolean {
  return rewrite !== undefined
}

export function processOutput(json: boolean, env: NodeJS.ProcessEnv = process.env): Output {
  return { json, out: sink(process.stdout, env), err: sink(process.stderr, env) }
}

function sink(stream: NodeJS.WriteStream, env: NodeJS.ProcessEnv): Sink {
  const isTerminal = Boolean(stream.isTTY)
  const coloured = isTerminal && (env['NO_COLOR'] ?? '') === '' && env['TERM'] !== 'dumb'
  return {
    write: (text) => void stream.write(text),
    line: (text = '') => void stream.write(`${stream === process.stderr && rewrite ? rewrite(text) : text}\n`),
    colors: picocolors.createColors(coloured),
    isTerminal,
    get width() {
      return isTerminal ? stream.columns : 80
    }
  }
}

/** The output for following a job. It is brief in a terminal, unless it is JSON or a flag asks for the details. */
export function briefInTerminal(output: Output, flags: { verbose?: true; dryRun?: true; detach?: true }): Output {
  const { err, json } = output
  if (!err.isTerminal || json || flags.verbose || flags.dryRun || flags.detach) return output
  const brief = {
    ...err,
    isBrief: true,
    get width() {
      return err.width
    }
  }
  return { ...output, err: brief }
}

/** Prints a detail line, indented under the previous progress step if steps are shown. */
export function printDetail({ line, colors, isBrief }: Sink, text: string): void {
  line(colors.dim(isBrief === true ? text : `          ${text}`))
}

/** A sink for output that is not a terminal. */
export function plainSink(write: Sink['write'], colors = picocolors.createColors(false)): Sink {
  return { write, line: (text = '') => write(`${text}\n`), colors, isTerminal: false, width: 80 }
}

/** The exit code after a broken pipe: 128 + SIGPIPE, by shell convention. */
const CLOSED_PIPE_EXIT_CODE = 141

let outlivesStdout = false

/**
 * Exits quietly on a broken pipe, as in `swarm providers | head`. With `isDaemon`, all write errors are ignored: a node
 * must survive a closed pipe, a closed terminal and a full log disk.
 */
export function exitOnClosedPipe(isDaemon: boolean): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (isDaemon) return
      if (error.code !== 'EPIPE') throw error
      const exit = (): void => {
        if (stream !== process.stdout || !outlivesStdout) process.exit(CLOSED_PIPE_EXIT_CODE)
      }
      // If Ctrl+C has ended the reader, this process may get to its own signal only in the event loop's next turn.
      if (process.listenerCount('SIGINT') > 0) setImmediate(() => setImmediate(exit))
      else exit()
    })
  }
}

/** Ctrl+C also ends the `tee` behind a pipe, while the command still has a question to ask. */
export function outliveClosedStdout(): void {
  outlivesStdout = true
  process.stdout.removeAllListeners('error').on('error', () => {})
}

/** Prints a result as one JSON object, indented if stdout is a terminal. */
export function printJson({ out }: Output, value: unknown): void {
  out.line(JSON.stringify(value, null, out.isTerminal ? 2 : 0))
}
