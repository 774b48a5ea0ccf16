/**
 * Lowers the power limit of GPUs while jobs run on them, and restores it afterwards. The original limit is saved to
 * disk before the change, so that the node can restore it at its next start after a crash.
 */
import { mkdir, readFile, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { TOOL_ENVIRONMENT } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import { replaceFile } from '../host/replace-file.ts'
import { Queue } from '../queues.ts'
import { runSmi } from './smi.ts'
import type { PowerLimit } from '../verbs.ts'
import type { JobName } from '../names.ts'

/** Limits this close count as equal: nvidia-smi rounds to hundredths of a watt, and some drivers to whole watts. */
const TOLERANCE_W = 1

/** A limit that was changed. */
export interface ChangedLimit {
  /** The original limit, in watts. */
  earlierW: number
  /** The limit that Swarm set. If the GPU later reports a different one, the owner has changed it. */
  setW: number
  jobs: JobName[]
}

/** Keyed by GPU UUID. */
export type ChangedLimits = Record<string, ChangedLimit>

/** Runs `nvidia-smi`, which writes its errors to stdout, too. */
export type Smi = (args: readonly string[]) => Promise<string>

export class PowerLimits {
  #file: string
  #smi: Smi
  #queue = new Queue()

  constructor(stateDir: string, smi: Smi = runNvidiaSmi) {
    this.#file = limitsFile(stateDir)
    this.#smi = smi
  }

  /**
   * Applies these limits until `giveBack`, replacing the job's previous ones. Rejects with `power-limit` if a GPU does
   * not accept its limit.
   */
  limit(job: JobName, limits: readonly PowerLimit[]): Promise<void> {
    const shouldRelease = (jobs: JobName[], gpu: string): boolean =>
      jobs.includes(job) && !limits.some((each) => each.gpu === gpu)
    return this.#enqueue(async (changed) => {
      // Skip the release for a new job, which has no limits yet. A release also retries GPUs that were unresponsive
      // when another job ended, and a new job must not wait for those.
      if (Object.entries(changed).some(([gpu, { jobs }]) => shouldRelease(jobs, gpu)))
        await this.#release(changed, (jobs, gpu) =>
          shouldRelease(jobs, gpu) ? jobs.filter((each) => each !== job) : jobs
        )
      for (const { gpu, watts } of limits) {
        const previous = changed[gpu]
        const earlierW = previous?.earlierW ?? (await this.#read(gpu)).limitW
        changed[gpu] = { earlierW, setW: watts, jobs: [...(previous?.jobs ?? []), job] }
        await this.#write(changed)
        await this.#set(gpu, watts)
      }
    })
  }

  /** Restores the limits that no other job needs. An unresponsive GPU is retried at the node's next start. */
  giveBack(job: JobName): Promise<void> {
    return this.#enqueueRelease((jobs) => jobs.filter((each) => each !== job))
  }

  /** Restores the limits that an earlier process of this node changed, except for the jobs in `keep`. */
  sweep(keep: readonly JobName[]): Promise<void> {
    return this.#enqueueRelease((jobs) => jobs.filter((job) => keep.includes(job)))
  }

  /** Why a GPU cannot have this limit, as the end of the sentence "GPU 0 is not offered: …". Undefined if it can. */
  async problem({ gpu, watts }: PowerLimit): Promise<string | undefined> {
    try {
      const { minW, maxW } = await this.#read(gpu)
      return watts >= minW && watts <= maxW
        ? undefined
        : `its power limit must be between ${minW} and ${maxW} W, not ${watts}`
    } catch (error) {
      return (error as Error).message
    }
  }

  #enqueueRelease(remaining: (jobs: JobName[]) => JobName[]): Promise<void> {
    return this.#enqueue(async (changed) => await this.#release(changed, remaining))
  }

  async #release(changed: ChangedLimits, remaining: (jobs: JobName[], gpu: string) => JobName[]): Promise<void> {
    const previousJson = JSON.stringify(changed)
    for (const [gpu, limit] of Object.entries(changed)) {
      limit.jobs = remaining(limit.jobs, gpu)
      if (limit.jobs.length === 0 && (await this.#restore(gpu, limit))) delete changed[gpu]
    }
    if (JSON.stringify(changed) !== previousJson) await this.#write(changed)
  }

  /** Restores the original limit, unless the owner has changed it. Returns false on failure. */
  async #restore(gpu: string, { earlierW, setW }: ChangedLimit): Promise<boolean> {
    try {
      const { limitW } = await this.#read(gpu)
      if (Math.abs(limitW - setW) <= TOLERANCE_W) await this.#set(gpu, earlierW)
      return true
    } catch {
      return false
    }
  }

  async #read(gpu: string): Promise<{ limitW: number; minW: number; maxW: number }> {
    const query = ['--query-gpu=power.limit,power.min_limit,power.max_limit', '--format=csv,noheader,nounits']
    const text = await this.#smi(['-i', gpu, ...query])
    const [limitW = Number.NaN, minW = Number.NaN, maxW = Number.NaN] = text.split(',').map(Number)
    if ([limitW, minW, maxW].every((watts) => watts > 0)) return { limitW, minW, maxW }
    throw new PrivilegedError('power-limit', 'its driver does not allow changing the power limit')
  }

  /** Some drivers refuse a limit and report success, so it is read again. */
  async #set(gpu: string, watts: number): Promise<void> {
    const output = await this.#smi(['-i', gpu, '-pl', String(watts)])
    const { limitW } = await this.#read(gpu)
    if (Math.abs(limitW - watts) <= TOLERANCE_W) return
    const [reason = ''] = output.trim().split('\n')
    throw new PrivilegedError('power-limit', `the power limit of ${gpu} stays at ${limitW} W: ${reason}`)
  }

  #enqueue(action: (changed: ChangedLimits) => Promise<void>): Promise<void> {
    return this.#queue.run(async () => await action(await readLimits(this.#file)))
  }

  async #write(changed: ChangedLimits): Promise<void> {
    if (Object.keys(changed).length === 0) return await rm(this.#file, { force: true })
    await mkdir(dirname(this.#file), { recursive: true, mode: 0o700 })
    await replaceFile(this.#file, JSON.stringify(changed))
  }
}

/** The file that records changed limits. */
export function limitsFile(stateDir: string): string {
  return join(stateDir, 'power-limits.json')
}

export async function readLimits(file: string): Promise<ChangedLimits> {
  try {
    return JSON.parse(await readFile(file, 'utf8')) as ChangedLimits
  } catch {
    return {}
  }
}

async function runNvidiaSmi(args: readonly string[]): Promise<string> {
  const result = await runSmi('nvidia-smi', args, TOOL_ENVIRONMENT['PATH'])
  if (result === undefined) throw new PrivilegedError('power-limit', 'its power can be limited only with nvidia-smi')
  if (result.code === undefined) throw new PrivilegedError('power-limit', 'nvidia-smi is not responding')
  return result.stdout
}
