/**
 * The host self-test, called a trial: runs a small job through the real code path, with a tunnel (keys, addresses and a
 * peer), a cgroup, a sandbox with its own user, and files. Only that reveals what a kernel, a container or a security
 * policy refuses.
 */
import { randomBytes } from 'node:crypto'
import { readlinkSync } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { lastLines } from './host/command.ts'
import { identifyProcess, isAlive } from './host/process-table.ts'
import { namesIn, readText } from './host/read.ts'
import type { Job } from './job.ts'
import { Jobs } from './jobs.ts'
import type { DeviceKind } from './network/device.ts'

/** Only root writes here, and a reboot empties it. */
const TRIALS_DIR = '/run'
/** A trial's folder name contains its owner, and the PID namespace, pid and start time of its process. */
const FOLDER_PATTERN = /^swarm-trial-([0-9a-f]+)-([0-9]+)-([0-9]+)-([0-9]+)$/

const LIMITS = { memoryMib: 128, cpus: 1, pids: 16, shmMib: 1, tmpMib: 1 }

/** The step at which a trial failed, and the failing tool's error output. */
export interface TrialFailure {
  step: 'tunnel' | 'addresses' | 'sandbox' | 'streams'
  cause: string
}

/** Runs a trial job with this kind of device, and removes it. Returns undefined on success. Never rejects. */
export async function tryJob(device: DeviceKind): Promise<TrialFailure | undefined> {
  // A random owner separates it from the jobs of a running node, and from other trials.
  const owner = randomBytes(5).toString('hex')
  const name = randomBytes(5).toString('hex')
  const folder = join(
    TRIALS_DIR,
    `swarm-trial-${owner}-${pidNamespace()}-${process.pid}-${identifyProcess(process.pid)?.startTime}`
  )
  const jobs = new Jobs({ owner, stateDir: folder, device })
  let step: TrialFailure['step'] = 'tunnel'
  try {
    await removeAbandoned()
    await jobs.attacher.keepReady(true)
    await jobs.createNetwork({ name, privateKey: randomBytes(32), listenPort: 0 })
    const job = jobs.get(name)
    if (device !== 'none') await tryPeer(job)
    step = 'addresses'
    await job.join(['100.64.0.1/16', 'fd00::1/64'])
    step = 'sandbox'
    const streamsCheck = streamsProblem(job)
    try {
      await trySandbox(job, folder)
    } finally {
      await streamsCheck
    }
    const cause = await streamsCheck
    return cause === undefined ? undefined : { step: 'streams', cause }
  } catch (error) {
    return { step, cause: lastLines(readText(join(folder, 'log'))) || (error as Error).message }
  } finally {
    await remove(jobs, folder)
  }
}

/** The peer has no endpoint, so nothing is sent. */
async function tryPeer({ tunnel }: Job): Promise<void> {
  await tunnel.setPeers([{ publicKey: randomBytes(32), presharedKey: randomBytes(32), allowedIps: ['100.64.0.2/32'] }])
  if ((await tunnel.stats()).length !== 1) throw new Error('the WireGuard device does not list its peer')
}

/**
 * Why this job's connections cannot be routed over libp2p streams (the alternative to WireGuard), or undefined if they
 * can. The job must have the address 100.64.0.1.
 */
export async function streamsProblem(job: Job): Promise<string | undefined> {
  const peerAddress = '100.64.0.3'
  try {
    await job.routeStreams([peerAddress], async () => new PassThrough())
    const socket = await job.connector().connect(1, peerAddress)
    socket.destroy()
    return undefined
  } catch (error) {
    return (error as Error).message
  }
}

/** Runs a program that writes to /work. Its output goes to `log` in the folder. */
export async function trySandbox(
  job: Pick<Job, 'names' | 'createSandbox' | 'attachWork'>,
  folder: string
): Promise<void> {
  const workDir = join(folder, 'sent')
  await mkdir(workDir)
  const argv = ['/bin/sh', '-c', 'read _; echo > /work/tried']
  const spec = { name: job.names.name, limits: LIMITS, gpus: [], readOnly: [], workDir, argv, env: {} }
  const program = await job.createSandbox({ ...spec, logFile: join(folder, 'log') })
  await job.attachWork()
  program.stdin.end()
  const { code, signal } = await program.exited
  if (code !== 0) throw new Error(`its program ended with ${signal ?? `exit code ${code}`}`)
}

/** If something cannot be removed, the folder stays, so that a later trial can retry. */
async function remove(jobs: Jobs, folder: string): Promise<void> {
  try {
    await Promise.all([jobs.sweep([]), jobs.attacher.keepReady(false)])
    await rm(folder, { recursive: true, force: true })
  } catch {}
}

/** Removes the trials of processes that were killed. */
async function removeAbandoned(): Promise<void> {
  for (const entry of namesIn(TRIALS_DIR)) {
    const [, owner = '', namespace, pid, startTime = ''] = FOLDER_PATTERN.exec(entry) ?? []
    if (namespace !== pidNamespace() || isAlive({ pid: Number(pid), startTime })) continue
    const stateDir = join(TRIALS_DIR, entry)
    await remove(new Jobs({ owner, stateDir }), stateDir)
  }
}

function pidNamespace(): string {
  return readlinkSync('/proc/self/ns/pid').replaceAll(/\D/g, '')
}
