/** Returns the files of a lease that a crash has interrupted. The usual packer reads them, in a new sandbox. */
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { LeaseKey } from '../../../protocol/effects.ts'
import { hasAbility } from '../../machine/privileged/abilities.ts'
import { PrivilegedError } from '../../machine/privileged/error.ts'
import type { JobName } from '../../machine/privileged/names.ts'
import { type PackingRecord, removePackingRecord } from './interrupted.ts'
import { ResultFiles } from './parts/files.ts'
import type { WorkOptions } from './parts/options.ts'
import { LeaseReports } from './parts/reports.ts'
import { LeaseResults } from './parts/results.ts'

const MAX_PORT_TRIES = 5

interface RecoveredLease extends PackingRecord {
  name: JobName
  effect: { lease: LeaseKey; epoch: number; job: string; attempt: number }
}

/** Packs the files, removes all that is left of the lease, and reports `stopped`. Rejects if something cannot be removed. */
export async function recoverLease(options: WorkOptions, recovered: RecoveredLease): Promise<void> {
  const { privileged, ports } = options
  const { name, effect, limits, folders, localMounts } = recovered
  const folder = join(options.dir, name)
  const { signal } = new AbortController()
  const reports = new LeaseReports({ ...options, effect, signal })
  const files = new ResultFiles({ ...options, effect, folder })
  const ray = options.ray(effect.lease, () => {})
  const resultBytes = options.leaseInfo(effect.lease)?.resultBytes || Infinity
  // Without its image, the sandbox has no place for the user's paths.
  const mounts = folders.workdir === undefined ? localMounts : undefined
  const results = new LeaseResults({
    name,
    over: signal,
    effect: { units: [] },
    files,
    ray,
    privileged,
    reports,
    maxOutputBytes: () => Math.min(options.maxOutputBytes(), resultBytes),
    resultFolders: () => ({ ...folders, work: mounts && folders.work, wasInterrupted: true })
  })
  let port: number | undefined
  try {
    await rm(files.outputFile, { force: true })
    port = await createNetwork(options, name)
    const { workDir, logDir } = files
    await ray.prepare({ name, limits, workDir, logDir, gpus: [], gpuCount: 0, withoutRay: true, keepsFiles: true })
    await privileged.attachWork(name)
    if (mounts !== undefined && hasAbility(privileged, 'mounts')) await privileged.attachLocalPaths(name, mounts)
  } catch (error) {
    results.lost = (error as Error).message
    reports.emit('work:pack-failed', { reason: results.lost })
  }
  const output = results.lost === '' ? await results.keepOutput() : undefined
  const log = existsSync(files.programLog) ? await results.keepLog().catch(() => undefined) : undefined
  removePackingRecord(folder)
  await ray.stop({ destroys: false })
  await privileged.destroy(name)
  if (port !== undefined) ports.release(port)
  await files.remove()
  reports.stopped({ output, log, ...(results.lost !== '' && { lost: results.lost }) })
}

/** Every sandbox needs a network. This one has no address and no peer. Returns its port. */
async function createNetwork({ privileged, ports }: WorkOptions, name: JobName): Promise<number> {
  for (let tries = 1; ; tries++) {
    const listenPort = await ports.take()
    try {
      await privileged.createNetwork({ name, privateKey: randomBytes(32), listenPort })
      return listenPort
    } catch (error) {
      ports.release(listenPort)
      if (!(error instanceof PrivilegedError) || error.code !== 'port-in-use' || tries === MAX_PORT_TRIES) throw error
    }
  }
}
