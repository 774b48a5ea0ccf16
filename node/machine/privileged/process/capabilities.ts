/** Finds out whether process sandboxes work on this host, by running a program in one. */
import { randomBytes } from 'node:crypto'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { AwakeTimer, HELPER_TIMEOUT_MS } from '../host/awake.ts'
import { lastLines, missingTools } from '../host/command.ts'
import { readText } from '../host/read.ts'
import { sharedNetworkProblem } from '../shared-network/shared-network.ts'
import type { Capabilities, Privileged } from '../verbs.ts'
import type { ProcessHost } from './host.ts'

const LIMITS = { memoryMib: 256, cpus: 1, pids: 64, shmMib: 1, tmpMib: 1 }
const SECRET_READ_EXIT_CODE = 3
const PROBE_SCRIPT = `echo > file || exit; if cat "$0" 2> /dev/null; then exit ${SECRET_READ_EXIT_CODE}; fi`
const NO_SCRATCH_MESSAGE =
  'a directory for jobs: set TMPDIR to a writable directory without noexec whose path has at most 13 characters'

export async function processCapabilities(
  privileged: Privileged,
  hostProbe: Promise<ProcessHost>,
  scratch: string | undefined,
  stateDir: string
): Promise<Capabilities> {
  const missing = [...missingTools('find'), ...(scratch === undefined ? [NO_SCRATCH_MESSAGE] : [])]
  const protection = { hasOwnUser: false, hidesFiles: false, hasOwnNetwork: false, limitsMemory: false }
  try {
    const { uids, landlock } = await hostProbe
    protection.hasOwnUser = uids !== undefined
    protection.hidesFiles = landlock > 0
    await mkdir(stateDir, { recursive: true, mode: 0o700 })
    const problem = await sharedNetworkProblem(stateDir)
    if (problem !== undefined) missing.push(problem)
    if (
      missing.length === 0 &&
      (await readsSecret(privileged, stateDir)) &&
      (protection.hasOwnUser || protection.hidesFiles)
    )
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
    isolation: { sandbox: 'process', network: 'streams', ...protection },
    sharingMissing: 'the process sandbox cannot mount a directory',
    gateMissing: 'the process sandbox cannot make programs wait for a file',
    imagesMissing: 'the process sandbox cannot mount anything',
    missing
  }
}

/** Whether a job can read a private file of the node. Rejects if the test job fails. */
async function readsSecret(privileged: Privileged, stateDir: string): Promise<boolean> {
  const name = randomBytes(5).toString('hex')
  const folder = await mkdtemp(join(stateDir, 'trial-'))
  const workDir = join(folder, 'work')
  const secret = join(folder, 'secret')
  const logFile = join(folder, 'log')
  try {
    await mkdir(workDir)
    await writeFile(secret, '', { mode: 0o600 })
    await privileged.createNetwork({ name, privateKey: new Uint8Array(32), listenPort: 0 })
    const program = { argv: ['/bin/sh', '-c', PROBE_SCRIPT, secret], env: { PATH: '/usr/bin:/bin' }, logFile }
    const probeProcess = await privileged.createSandbox({
      name,
      limits: LIMITS,
      gpus: [],
      readOnly: [],
      workDir,
      ...program
    })
    using _ = new AwakeTimer(() => probeProcess.kill('SIGKILL'), HELPER_TIMEOUT_MS)
    const { code, signal } = await probeProcess.exited
    if (code === 0 || code === SECRET_READ_EXIT_CODE) return code === SECRET_READ_EXIT_CODE
    throw new Error(`a trial job failed (${signal ?? `exit ${code}`}): ${lastLines(readText(logFile))}`)
  } finally {
    await privileged.destroy(name)
    await rm(folder, { recursive: true, force: true })
  }
}
