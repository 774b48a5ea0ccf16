/** Connects this process's terminal or pipes to a program in a running job. */
import { spawnSync } from 'node:child_process'
import { constants } from 'node:os'
import type { Duplex } from 'node:stream'
import { EscapeKeys } from './escape-keys.ts'
import { frame, FrameReader, ReceivedFrameType, SentFrameType } from '../../../files/transfer/shell-frames.ts'

/** Environment variables that describe the terminal's capabilities. */
const TERMINAL_VARIABLES = ['TERM', 'COLORTERM']
const FORWARDED_SIGNALS = ['SIGINT', 'SIGTERM'] as const
/**
 * After this many signals the session ends locally, since the program may be unresponsive, or may never read the input
 * queued before them.
 */
const SIGNALS_TO_FORCE_EXIT = 3
/**
 * Resets the terminal after a disconnect: leaves the alternate screen, shows the cursor, resets colors and disables
 * bracketed paste. Leaving the alternate screen also restores the saved cursor position, so the cursor is saved first
 * in case that screen was not active.
 */
const TERMINAL_RESET = '\u001b7\u001b[?1049l\u001b[?25h\u001b[0m\u001b[?2004l\r\n'

/** How a session ended: the program exited, the connection was lost, or the user left with `~.`. */
export type SessionEnd = { exitCode: number } | { lost: true } | { left: true }

export interface SessionOptions {
  /** If empty, starts a shell. */
  argv: readonly string[]
  env: NodeJS.ProcessEnv
  /** The host label in the shell's prompt. */
  place: string
}

/** Runs a program over `socket`. Resolves when it exits or the connection closes. */
export async function runSession(socket: Duplex, { argv, env, place }: SessionOptions): Promise<SessionEnd> {
  const { stdin, stdout, stderr } = process
  const isTerminal = stdin.isTTY && stdout.isTTY
  const { promise, resolve } = Promise.withResolvers<SessionEnd>()
  using cleanup = new DisposableStack()

  const reader = new FrameReader((frameType, content) => {
    if (frameType === ReceivedFrameType.exit) return resolve({ exitCode: exitCodeOf(Number(content.toString())) })
    const sink = { [ReceivedFrameType.output]: stdout, [ReceivedFrameType.errors]: stderr }[frameType]
    // Ignore unknown frame types, which newer versions may send.
    if (sink === undefined || sink.write(content)) return
    socket.pause()
    sink.once('drain', () => socket.resume())
  })
  socket.on('data', (bytes: Buffer) => reader.push(bytes))
  for (const event of ['end', 'close', 'error'] as const) socket.on(event, () => resolve({ lost: true }))

  const terminalEnv = TERMINAL_VARIABLES.flatMap((name) => (env[name] === undefined ? [] : [[name, env[name]]]))
  const variables = { ...Object.fromEntries(terminalEnv), PS1: `${place}:\\w\\$ ` }
  const size = (): [number, number] => [stdout.rows, stdout.columns]
  socket.write(frame(SentFrameType.start, JSON.stringify({ argv, variables, ...(isTerminal ? { size: size() } : {}) })))

  const send = (bytes: Buffer): void => {
    if (socket.write(frame(SentFrameType.input, bytes))) return
    stdin.pause()
    socket.once('drain', () => stdin.resume())
  }
  const onEnd = (): void => void socket.write(frame(SentFrameType.inputEnd))
  const keys = new EscapeKeys(() => resolve({ left: true }))
  const onData = (bytes: Buffer): void => send(isTerminal ? keys.filter(bytes) : bytes)
  stdin.on('data', onData).on('end', onEnd)
  cleanup.defer(() => {
    stdin.off('data', onData).off('end', onEnd).pause()
    // Otherwise an open terminal or pipe would keep this process alive.
    stdin.unref?.()
  })

  if (isTerminal) {
    stdin.setRawMode(true)
    // Even in raw mode, Node leaves LF-to-CRLF output translation on, but editors use a bare LF to move straight down.
    spawnSync('stty', ['-opost'], { stdio: ['inherit', 'ignore', 'ignore'] })
    cleanup.defer(() => stdin.setRawMode(false))
    const onResize = (): void => void socket.write(frame(SentFrameType.size, JSON.stringify(size())))
    stdout.on('resize', onResize)
    cleanup.defer(() => stdout.off('resize', onResize))
  } else {
    let signalCount = 0
    for (const name of FORWARDED_SIGNALS) {
      const number = constants.signals[name]
      const onSignal = (): void => {
        signalCount += 1
        if (signalCount === SIGNALS_TO_FORCE_EXIT) resolve({ exitCode: exitCodeOf(-number) })
        else socket.write(frame(SentFrameType.signal, String(number)))
      }
      process.on(name, onSignal)
      cleanup.defer(() => process.off(name, onSignal))
    }
  }
  const end = await promise
  if (isTerminal && !('exitCode' in end)) stdout.write(TERMINAL_RESET)
  socket.destroy()
  return end
}

/** Follows the shell convention: a negative code (killed by a signal) becomes 128 plus the signal number. */
function exitCodeOf(code: number): number {
  return code < 0 ? 128 - code : code
}
