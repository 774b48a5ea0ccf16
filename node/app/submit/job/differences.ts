/** Warnings for commands that would silently behave differently in a job than on this machine. */
import { spawnSync } from 'node:child_process'
import { fstatSync } from 'node:fs'

/** A Python script that exits with 0 if stdin is empty and has no writer. Node.js cannot check that without reading. */
const IS_DRAINED_SCRIPT =
  'import select, sys; p = select.poll(); p.register(0); sys.exit(p.poll(100) != [(0, select.POLLHUP)])'
const PROBE_TIMEOUT_MS = 30_000

/**
 * Warns if stdin has data, or is a pipe that may still receive some. Does not read stdin, which may belong to a shell
 * loop around the command.
 * @param mayBeCron whether to ignore a drained pipe. Cron gives every command an empty pipe, and mails all output.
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
  return (
    spawnSync('python3', ['-ISc', IS_DRAINED_SCRIPT], { stdio: [0, 'ignore', 'ignore'], timeout: PROBE_TIMEOUT_MS })
      .status === 0
  )
}
