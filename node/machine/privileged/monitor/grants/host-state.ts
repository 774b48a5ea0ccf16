/**
 * Detects changes to the host paths that are granted to a confined node. It runs `stat` in a child process, since a
 * thread that is stuck on NFS cannot be killed.
 */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { tool, TOOL_ENVIRONMENT } from '../../host/command.ts'

const TIMEOUT_MS = 3000

/**
 * Returns a fingerprint for each existing path. It changes if the path is replaced, or if something is mounted below
 * it. Returns undefined if a file system does not respond.
 */
export async function hostState(paths: string[]): Promise<Map<string, string> | undefined> {
  if (paths.length === 0) return new Map()
  const options = { cwd: '/', env: TOOL_ENVIRONMENT, signal: AbortSignal.timeout(TIMEOUT_MS), maxBuffer: Infinity }
  const statOutput = await new Promise<string | undefined>((resolve) => {
    execFile(tool('stat'), ['--printf', '%d:%i %n\\0', '--', ...new Set(paths)], options, (error, stdout) =>
      resolve(error === null || error.code === 1 ? stdout : undefined)
    )
  })
  if (statOutput === undefined) return undefined
  const mounts = readFileSync('/proc/self/mountinfo', 'utf8').replaceAll('\\040', ' ').split('\n')
  const state = new Map<string, string>()
  for (const row of statOutput.split('\0').slice(0, -1)) {
    const path = row.slice(row.indexOf(' ') + 1)
    state.set(path, [row, ...mounts.filter((line) => line.includes(` ${path}/`))].join())
  }
  return state
}
