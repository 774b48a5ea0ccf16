/** Warnings for commands that would quietly do something else in a job than on this machine. */
import { spawnSync } from 'node:child_process'
import { fstatSync } from 'node:fs'

/** Exits with 0 if its input is empty and has no writer. Node has no way to ask that without reading. */
const IS_DRAINED =
  'import select, sys; p = select.poll(); p.register(0); sys.exit(p.poll(100) != [(0, select.POLLHUP)])'
const PROBE_MS = 30_000

/**
 * Matches an argument, or an option's value in a shell line, that points into a job's discarded scratch directories.
 */
const SCRATCH_PATH = /(?:^|=|--[\w-]+ +)["']?((?:\/tmp|\/var\/tmp|\/dev\/shm|~(?=\/)|\$HOME)(?:\/[^\s"']*)?)(?![^\s"'])/

export function scratchWarning(command: readonly string[], hasResults = true): string | undefined {
  const path = command.map((word) => SCRATCH_PATH.exec(word)?.[1]).find(Boolean)
  if (path === undefined) return undefined
  if (!hasResults) return `${path} is not uploaded; if the program needs your files there, pass them with --data`
  return `${path} is neither uploaded nor downloaded; to get what the program writes there, use a relative path`
}

/**
 * Does not read the input, which may belong to a loop around the command. A pipe counts as long as data can still come.
 * @param mayBeCron cron gives every command an empty pipe, and mails all that it prints
 */
export function inputWarning(mayBeCron = false): string | undefined {
  const input = fstatSync(0)
  // On macOS, a pipe's size is the number of buffered bytes.
  const hasData = input.size > 0 && (input.isFile() || input.isFIFO())
  if (!hasData && (!input.isFIFO() || (mayBeCron && isDrained()))) return undefined
  return "standard input is not passed to the program; to redirect a file from the working directory, use a shell command: -- 'python main.py < input.txt'"
}

function isDrained(): boolean {
  if (process.platform !== 'linux') return true
  return spawnSync('python3', ['-ISc', IS_DRAINED], { stdio: [0, 'ignore', 'ignore'], timeout: PROBE_MS }).status === 0
}
