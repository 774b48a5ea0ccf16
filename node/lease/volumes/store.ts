/** The volumes on this provider, within its owner's quota. */
import { randomUUID } from 'node:crypto'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { MAX_VOLUMES_PER_REQUESTER } from '../../../protocol/market/volumes.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { RequestedJob } from '../../../protocol/provider/redact.ts'
import { diskSpace, reserveMibOf } from '../../core/disk/disk-space.ts'
import { unlessMissing } from '../../core/disk/missing.ts'
import { Queue } from '../../core/queues.ts'
import { settleWithin } from '../../core/waiting.ts'
import type { StoredVolume } from '../../files/stored-volume.ts'
import { run } from '../../machine/privileged/host/command.ts'
import { emptyTrash, removeFolder } from '../../machine/privileged/host/remove-folder.ts'
import { TRASH, VolumeDirectory } from './directory.ts'
import { DEFAULT_VOLUME, isVariantOf } from './spec.ts'

const MAX_VOLUMES = 1024
const MAX_UNUSED_MS = 30 * 86_400_000
const SWEEP_EVERY_MS = 60_000
const CLOSE_TIMEOUT_MS = 5000

export interface VolumeStoreOptions {
  dir: string
  maxBytes: number
  /** Whether a pool has started this provider, and may delete its disk. */
  isInPool?: boolean
  now: () => number
  /** Whether a requester is a stranger to this provider. Strangers' volumes are evicted first. */
  isStranger: (requester: PeerId) => boolean
  onChange: () => void
  onError: (error: Error) => void
  /** For tests. */
  bootId?: string
  /** For tests: the free space beyond the disk's reserve, which can be negative. */
  spareBytes?: () => Promise<number>
}

export class VolumeStore {
  readonly maxBytes: number
  readonly isInPool: boolean
  readonly #options: VolumeStoreOptions
  readonly #volumes = new Set<VolumeDirectory>()
  readonly #queue = new Queue()
  #bootId = ''
  #lastPublishedJson = ''
  #timer: NodeJS.Timeout | undefined
  #sweeping: Promise<void> | undefined

  constructor(options: VolumeStoreOptions) {
    this.#options = options
    this.maxBytes = options.maxBytes
    this.isInPool = options.isInPool ?? false
  }

  /** Call it only after the sandboxes of the previous node process have been removed. */
  async open(): Promise<void> {
    const { dir, bootId, onError } = this.#options
    this.#bootId = bootId ?? (await readFile('/proc/sys/kernel/random/boot_id', 'utf8').catch(() => randomUUID()))
    await emptyTrash(join(dir, TRASH))
    for (const id of (await readdir(dir).catch(unlessMissing)) ?? []) {
      if (!/^[0-9a-f-]{36}$/.test(id)) continue
      const volume = await VolumeDirectory.read(join(dir, id))
      // Discard volumes that were not synced before a reboot. After a power cut, files can exist without their content.
      if (volume && (volume.record.dirtyInBoot ?? this.#bootId) === this.#bootId) this.#volumes.add(volume)
      else await removeFolder(join(dir, id), join(dir, TRASH), 0)
    }
    for (const volume of this.#liveVolumes) if (volume.record.dirtyInBoot !== undefined) await volume.measure()
    this.#lastPublishedJson = JSON.stringify(this.held)
    const sweep = async (): Promise<void> => {
      await this.sweep().catch(onError)
      this.#sweeping = undefined
    }
    this.#timer = setInterval(() => void (this.#sweeping ??= sweep()), SWEEP_EVERY_MS).unref()
  }

  async close(): Promise<void> {
    clearInterval(this.#timer)
    await settleWithin(CLOSE_TIMEOUT_MS, this.#flush())
    await this.#queue.idle()
  }

  /** The non-empty volumes to advertise in bids, keyed by requester. */
  get held(): Record<PeerId, Array<{ name: string; sizeBytes: number }>> {
    const held: VolumeStore['held'] = {}
    for (const { requester, name, sizeBytes } of this.#liveVolumes.map(({ record }) => record))
      if (sizeBytes > 0) (held[requester] ??= []).push({ name, sizeBytes })
    return held
  }

  async acquire({ job, requester }: RequestedJob, name: string, lease: string): Promise<VolumeDirectory> {
    const { dir, now } = this.#options
    return await this.#mutate(async () => {
      const existing = this.#volumesOf(requester).find(({ record }) => record.name === name)
      const volume =
        existing ?? new VolumeDirectory(join(dir, randomUUID()), { requester, name, sizeBytes: 0, usedAt: 0 })
      this.#volumes.add(volume)
      Object.assign(volume.record, { usedAt: now(), dirtyInBoot: this.#bootId })
      await volume.addJob(job)
      if (isVariantOf(name, DEFAULT_VOLUME.name)) await volume.dropJobSettings()
      await volume.save(existing !== undefined)
      volume.leases.add(lease)
      return volume
    })
  }

  /** Call it once the lease's sandbox is gone. Never rejects. */
  async release(lease: string): Promise<void> {
    const { now, onError } = this.#options
    const used = [...this.#volumes].filter(({ leases }) => leases.has(lease))
    if (used.length === 0) return
    for (const volume of used) await volume.measure().catch(onError)
    await this.#mutate(async () => {
      for (const { leases, record } of used) {
        leases.delete(lease)
        record.usedAt = now()
      }
      await this.#trim()
      for (const volume of used) await volume.save()
    }).catch(onError)
  }

  async list(requester: PeerId): Promise<StoredVolume[]> {
    return await this.#queue.run(async () => this.#volumesOf(requester).map(toStoredVolume))
  }

  /**
   * Also removes the variants of the volume (`NAME@DIGEST`) that jobs with restricted datasets get. Returns what it
   * removed.
   */
  async remove(requester: PeerId, name: string): Promise<StoredVolume[]> {
    return await this.#mutate(async () => {
      const matching = this.#volumesOf(requester).filter(({ record }) => isVariantOf(record.name, name))
      for (const volume of matching) await volume.evict()
      return matching.map(toStoredVolume)
    })
  }

  /**
   * Removes the volumes that a job could write to. Resolves with false if another job still has one of them mounted.
   */
  async erase({ job, requester }: RequestedJob): Promise<boolean> {
    return await this.#mutate(async () => {
      let isGone = true
      for (const volume of this.#volumes) {
        if (volume.record.requester !== requester || !volume.hasJob(job) || (await volume.isEmpty())) continue
        await volume.evict()
        isGone &&= volume.leases.size === 0
      }
      return isGone
    })
  }

  async sweep(): Promise<void> {
    for (const volume of this.#liveVolumes) if (volume.leases.size > 0) await volume.measure()
    await this.trim()
    await this.#flush()
  }

  async trim(): Promise<void> {
    await this.#mutate(async () => await this.#trim())
  }

  get #liveVolumes(): VolumeDirectory[] {
    return [...this.#volumes].filter(({ isEvicted }) => !isEvicted)
  }

  #volumesOf(requester: PeerId): VolumeDirectory[] {
    return this.#liveVolumes.filter(({ record }) => record.requester === requester)
  }

  async #mutate<T>(work: () => Promise<T>): Promise<T> {
    return await this.#queue.run(async () => {
      try {
        return await work()
      } finally {
        const held = JSON.stringify(this.held)
        if (held !== this.#lastPublishedJson) this.#options.onChange()
        this.#lastPublishedJson = held
        for (const volume of this.#volumes) {
          if (!volume.isEvicted || volume.leases.size > 0) continue
          await volume.delete()
          this.#volumes.delete(volume)
        }
      }
    })
  }

  /**
   * Keeps the highest-priority volumes that fit, and evicts the rest. A volume that is too large by itself never
   * displaces others.
   */
  async #trim(): Promise<void> {
    const { dir, now, isStranger, spareBytes = async () => await spareBytesIn(dir) } = this.#options
    if (this.#liveVolumes.length === 0) return
    // Evicting a mounted volume frees no space until its job ends.
    const idleBytes = ({ leases, record }: VolumeDirectory): number => (leases.size > 0 ? 0 : record.sizeBytes)
    let diskBytes = Math.max(
      0,
      [...this.#volumes].reduce((sum, volume) => sum + idleBytes(volume), await spareBytes())
    )
    let quotaBytes = this.maxBytes
    const nowMs = now()
    const unusedMs = ({ leases, record }: VolumeDirectory): number => (leases.size > 0 ? -1 : nowMs - record.usedAt)
    const evictionTier = ({ record }: VolumeDirectory): number => Number(isStranger(record.requester))
    const retainedRequesters: PeerId[] = []
    for (const volume of this.#liveVolumes.sort(
      (a, b) => evictionTier(a) - evictionTier(b) || unusedMs(a) - unusedMs(b)
    )) {
      const { requester, sizeBytes } = volume.record
      const isTooMany =
        retainedRequesters.length >= MAX_VOLUMES ||
        retainedRequesters.filter((peer) => peer === requester).length >= MAX_VOLUMES_PER_REQUESTER
      const isUnused = sizeBytes === 0 && volume.leases.size === 0 && (await volume.isEmpty())
      const isTooLarge = sizeBytes > quotaBytes || idleBytes(volume) > diskBytes
      if (isUnused || isTooMany || isTooLarge || unusedMs(volume) > MAX_UNUSED_MS) await volume.evict()
      else {
        quotaBytes -= sizeBytes
        diskBytes -= idleBytes(volume)
        retainedRequesters.push(requester)
      }
    }
  }

  /**
   * Syncs idle volumes so that they survive a reboot. This syncs the whole file system, so it runs outside the queue
   * where no job waits for it.
   */
  async #flush(): Promise<void> {
    await this.#queue.idle()
    const idle = this.#liveVolumes.filter(({ leases, record }) => leases.size === 0 && record.dirtyInBoot !== undefined)
    if (idle.length === 0) return
    const usedAtBeforeSync = idle.map(({ record }) => record.usedAt)
    await run(['sync', '-f', '--', this.#options.dir])
    await this.#queue.run(async () => {
      for (const [at, volume] of idle.entries()) {
        if (volume.leases.size > 0 || volume.record.usedAt !== usedAtBeforeSync[at]) continue
        volume.record.dirtyInBoot = undefined
        await volume.save(true)
      }
    })
  }
}

function toStoredVolume({ record: { name, sizeBytes, usedAt }, leases }: VolumeDirectory): StoredVolume {
  return { name, sizeBytes, usedAt: Math.floor(usedAt), jobs: leases.size }
}

async function spareBytesIn(dir: string): Promise<number> {
  const space = await diskSpace(dir)
  return (space.freeMib - reserveMibOf(space)) * 2 ** 20
}
