/** Finds out whether process sandboxes work on this host, by running a program in one. */
import { randomBytes } from 'node:crypto'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { AwakeTimer, HELPER_MS } from '../host/awake.ts'
import { lastLines, missingTools } from '../host/command.ts'
import { readText } from '../host/read.ts'
import { sharedNetworkProblem } from '../shared-network/shared-network.ts'
import type { Capabilities, Privileged } from '../verbs.ts'
import type { ProcessHost } from './host.ts'

const LIMITS = { memoryMib: 256, cpus: 1, pids: 64, shmMib: 1, tmpMib: 1 }
const READ_SECRET = 3
const TRIAL = `echo > file || exit; if cat "$0" 2> /dev/null; then exit ${READ_SECRET}; fi`
const NO_SCRATCH =
  'a directory for jobs: set TMPDIR to a writable directory without noexec whose path has at most 13 characters'

export async function processCapabilities(
  verbs: Privileged,
  probing: Promise<ProcessHost>,
  scratch: string | undefined,
  stateDir: string
): Promise<Capabilities> {
  const missing = [...missingTools('find'), ...(scratch === undefined ? [NO_SCRATCH] : [])]
  const found = { hasOwnUser: false, hidesFiles: false, hasOwnNetwork: false, limitsMemory: false }
  try {
    const { uids, landlock } = await probing
    found.hasOwnUser = uids !== undefined
    found.hidesFiles = landlock > 0
    await mkdir(stateDir, { recursive: true, mode: 0o700 })
    const problem = await sharedNetworkProblem(stateDir)
    if (problem !== undefined) missing.push(problem)
    if (missing.length === 0 && (await readsSecret(verbs, stateDir)) && (found.hasOwnUser || found.hidesFiles))
      missing.push('a data directory that jobs cannot read: set SWARM_DATA_DIR to one outside of /usr and /dev/shm')
  } catch (error) {
    missing.push(`the process sandbox: ${(error as Error).message}`)
  }
  return {
    root: process.getuid?.() === 0,
    wireguard: 'none',
    nftables: false,
    bubblewrap: false,
    cgroup: 'none',
    scratch,
    isolation: { sandbox: 'process', network: 'streams', ...found },
    gateMissing: 'the process sandbox cannot make programs wait for a file',
    imagesMissing: 'the process sandbox cannot mount anything',
    missing
  }
}

/** Whether a job can read a private file of the node. Rejects if no job runs. */
async function readsSecret(verbs: Privileged, stateDir: string): Promise<boolean> {
  const name = randomBytes(5).toString('hex')
  const folder = await mkdtemp(join(stateDir, 'trial-'))
  const workDir = join(folder, 'work')
  const secret = join(folder, 'secret')
  const logFile = join(folder, 'log')
  try {
    await mkdir(workDir)
    await writeFile(secret, '', { mode: 0o600 })
    await verbs.createNetwork({ name, privateKey: new Uint8Array(32), listenPort: 0 })
    const program = { argv: ['/bin/sh', '-c', TRIAL, secret], env: { PATH: '/usr/bin:/bin' }, logFile }
    const trial = await verbs.createSandbox({ name, limits: LIMITS, gpus: [], readOnly: [], workDir, ...program })
    using _ = new AwakeTimer(() => trial.kill('SIGKILL'), HELPER_MS)
    const { code, signal } = await trial.exited
    if (code === 0 || code === READ_SECRET) return code === READ_SECRET
    throw new Error(`a trial job failed (${signal ?? `exit ${code}`}): ${lastLines(readText(logFile))}`)
  } finally {
    await verbs.destroy(name)
    await rm(folder, { recursive: true, force: true })
  }
}
