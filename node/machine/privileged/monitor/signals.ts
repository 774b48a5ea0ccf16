/** Forwards the monitor's signals to the node, which has no terminal and whose pid no service manager knows. */
import type { ChildProcess } from 'node:child_process'
import { constants } from 'node:os'
import { readText } from '../host/read.ts'

const POLL_MS = 500

/**
 * Returns a live set of the signals received. The handlers stay installed, so that a repeated signal does not interrupt
 * the cleanup.
 */
export function forwardSignals(child: ChildProcess): ReadonlySet<NodeJS.Signals> {
  const received = new Set<NodeJS.Signals>()
  const forward = (signal: NodeJS.Signals): void => {
    received.add(signal)
    child.kill(signal)
  }
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGCONT'] as const) process.on(signal, forward)
  process.on('SIGTSTP', () => {
    child.kill('SIGSTOP')
    process.kill(process.pid, 'SIGSTOP')
  })
  setInterval(() => {
    if (isSigusr1Pending()) forward('SIGUSR1')
  }, POLL_MS).unref()
  return received
}

/** `--disable-sigusr1` keeps Node's inspector closed by blocking the signal, so no handler runs. Linux shows it as pending. */
export function isSigusr1Pending(): boolean {
  const mask = /^ShdPnd:\s*([0-9a-f]+)$/m.exec(readText('/proc/self/status'))?.[1] ?? '0'
  return (BigInt(`0x${mask}`) & (1n << BigInt(constants.signals.SIGUSR1 - 1))) !== 0n
}
