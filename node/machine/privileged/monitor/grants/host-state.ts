/** What granted paths are on the host. A child process looks, since a thread that waits for stalled NFS cannot be ended. */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { tool, TOOL_ENVIRONMENT } from '../../host/command.ts'

const TIMEOUT_MS = 3000

/**
 * For each path that exists, a text that changes if it is replaced, or something is mounted below it. Undefined if a file
 * system does not answer.
 */
export async function hostState(paths: string[]): Promise<Map<string, string> | undefined> {
  if (paths.length === 0) return new Map()
  const options = { cwd: '/', env: TOOL_ENVIRONMENT, signal: AbortSignal.timeout(TIMEOUT_MS), maxBuffer: Infinity }
  const listed = await new Promise<string | undefined>((resolve) => {
    execFile(tool('stat'), ['--printf', '%d:%i %n\\0', '--', ...new Set(paths)], options, (error, stdout) =>
      resolve(error === null || error.code === 1 ? stdout : undefined)
    )
  })
  if (listed === undefined) return undefined
  const mounts = readFileSync('/proc/self/mountinfo', 'utf8').replaceAll('\\040', ' ').split('\n')
  const state = new Map<string, string>()
  for (const row of listed.split('\0').slice(0, -1)) {
    const path = row.slice(row.indexOf(' ') + 1)
    state.set(path, [row, ...mounts.filter((line) => line.includes(` ${path}/`))].join())
  }
  return state
}
