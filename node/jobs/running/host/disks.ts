/**
 * The disks that jobs write to besides that of the data directory. The reserve is the space that jobs must leave free
 * on a disk (`leaveFreeGib`, or else a default).
 */
import { stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { Config } from '../../../core/config/index.ts'
import { diskSpace } from '../../../core/disk/disk-space.ts'

/** The minimum free space for offering the machine. The node needs this much for its own journal. */
export const MIN_OFFERED_DISK_MIB = 256
/**
 * The default reserve of free space is not enforced on a disk with less free space than this. There it would kill a job
 * that has used only half of that space.
 */
const SMALL_DISK_MIB = 4096

export interface Disk {
  /** An existing directory on this disk. */
  dir: string
  device: number
  freeMib: number
}

type Settings = Pick<Config, 'dataDir' | 'leaveFreeGib'>

export class JobDisks {
  /** One directory for each disk on which the reserve is enforced. */
  readonly watched: string[] = []
  /** One directory for each disk that was too small for the reserve at startup. */
  readonly unwatched: string[] = []
  /** The watched directory that `offeredMib` last found full. */
  full: string | undefined
  readonly #config: Settings
  readonly #read: typeof readDisk

  constructor(config: Settings, read = readDisk) {
    this.#config = config
    this.#read = read
  }

  /**
   * Finds the disks that jobs write to, and decides on which to enforce the reserve.
   * @param scratch the directory that holds every job's files. A reserve that the owner has set is always enforced
   * there
   * @param others directories that only some jobs write to. A small disk among them, like a /tmp in memory, must not
   * stop all jobs
   */
  async find(scratch: string | undefined, others: readonly string[]): Promise<void> {
    const { dataDir, leaveFreeGib } = this.#config
    const devices = new Set([(await this.#read(dataDir)).device])
    for (const dir of [scratch ?? dataDir, ...(leaveFreeGib > 0 ? others : [])]) {
      const disk = await this.#read(dir)
      if (devices.has(disk.device)) continue
      devices.add(disk.device)
      const isReserveEnforced =
        leaveFreeGib > 0
          ? dir === scratch || this.#usableMib(disk) >= MIN_OFFERED_DISK_MIB
          : disk.freeMib >= SMALL_DISK_MIB
      if (isReserveEnforced) this.watched.push(disk.dir)
      else this.unwatched.push(dir)
    }
  }

  /**
   * The disk space to offer. Normally this is the free space in the data directory, which holds datasets and images. If
   * a watched disk is full, it is the space left on that disk.
   */
  async offeredMib(dataDirMib: number): Promise<number> {
    const disks = await Promise.all(this.watched.map((dir) => this.#read(dir)))
    const full = disks.find((disk) => this.#usableMib(disk) < MIN_OFFERED_DISK_MIB)
    this.full = full?.dir
    return full === undefined ? dataDirMib : this.#usableMib(full)
  }

  #usableMib({ freeMib }: Disk): number {
    return Math.max(0, Math.floor(freeMib) - this.#config.leaveFreeGib * 1024)
  }
}

/** A directory that does not exist yet will be on its parent's disk. */
async function readDisk(dir: string): Promise<Disk> {
  try {
    return { dir, device: (await stat(dir)).dev, freeMib: (await diskSpace(dir)).freeMib }
  } catch (error) {
    if (dirname(dir) === dir) throw error
    return await readDisk(dirname(dir))
  }
}
