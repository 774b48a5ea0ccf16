/** Returns the files of a lease that a crash has interrupted. The usual packer reads them, in a new sandbox. */
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Blob, JobId } from '../../../protocol/messages/messages.ts'
import { hasAbility } from '../../machine/privileged/abilities.ts'
import { workPathOf } from '../../machine/privileged/mounts/local-paths.ts'
import type { JobName } from '../../machine/privileged/names.ts'
import type { WorkEffect } from '../../network/interpreter/world.ts'
import { RayLease } from '../runtime/lease.ts'
import { type InterruptedLease, removePackingRecord } from './interrupted.ts'
import { ResultFiles } from './parts/files.ts'
import type { WorkOptions } from './parts/options.ts'
import { LeaseReports } from './parts/reports.ts'
import { LeaseResults } from './parts/results.ts'

interface RecoveryOptions extends Pick<WorkOptions, 'dir' | 'blobs' | 'ports' | 'clock' | 'report' | 'emit'> {
  name: JobName
  effect: Extract<WorkEffect, { type: 'stopWork' }> & { job: JobId; attempt: number }
  maxOutputBytes: number
}

/** Packs the files, removes all that is left of the lease, and reports `stopped`. Rejects if something cannot be removed. */
export async function recoverLease(interrupted: InterruptedLease, options: RecoveryOptions): Promise<void> {
  const { privileged, environment, limits, folders, localMounts } = interrupted
  const { name, effect } = options
  const folder = join(options.dir, name)
  const { signal } = new AbortController()
  const reports = new LeaseReports({ ...options, effect, signal })
  const files = new ResultFiles({ ...options, effect, folder })
  const ray = new RayLease({ privileged, environment, lastStartWorked: false }, effect.lease, () => {})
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
    maxOutputBytes: () => options.maxOutputBytes,
    resultFolders: () => ({ ...folders, work: mounts && workPathOf(mounts), wasInterrupted: true })
  })
  let port: number | undefined
  const pack = async (): Promise<Blob | undefined> => {
    try {
      await rm(files.outputFile, { force: true })
      // Every sandbox needs a network. This one has no address and no peer.
      port = await options.ports.claim(
        async (listenPort) => await privileged.createNetwork({ name, privateKey: randomBytes(32), listenPort })
      )
      const { workDir, logDir } = files
      await ray.prepare({ name, limits, workDir, logDir, gpus: [], gpuCount: 0, withoutRay: true, keepsFiles: true })
      await privileged.attachWork(name)
      if (mounts !== undefined && hasAbility(privileged, 'mounts')) await privileged.attachLocalPaths(name, mounts)
    } catch (error) {
      results.lost = (error as Error).message
      reports.emit('work:pack-failed', { reason: results.lost })
      return undefined
    }
    return await results.keepOutput()
  }
  const output = effect.pack ? await pack() : undefined
  const log = effect.pack && existsSync(files.programLog) ? await results.keepLog().catch(() => undefined) : undefined
  removePackingRecord(folder)
  await ray.stop({ destroys: false })
  await privileged.destroy(name)
  if (port !== undefined) options.ports.release(port)
  await files.remove()
  reports.stopped({ output, log, ...(results.lost !== '' && { lost: results.lost }) })
}
