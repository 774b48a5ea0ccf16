/** Watches the kernel's log for errors of GPUs, and tells whom they concern. */
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { UnitId } from '../../../protocol/messages/messages.ts'
import { parseMinor } from '../../machine/privileged/gpu/gpu-proc.ts'
import type { GpuDevice } from '../../machine/privileged/verbs.ts'
import { KernelLog } from './kernel-log.ts'
import { faultOf, parseXid, pciKey } from './xid.ts'
import { Queue } from '../../core/queues.ts'

/** The hardware of a GPU has failed. */
export interface GpuFault {
  /** The GPU, or all its MIG slices. */
  units: readonly UnitId[]
  /** Such as "the GPU has fallen off the bus (Xid 79)". */
  reason: string
  /** Programs that use the GPU cannot go on. */
  isFatal: boolean
}

export type GpuFaults = Pick<FaultWatch, 'subscribe' | 'look'>

/** It costs one system call. */
const LOOK_EVERY_MS = 500
const DRIVER_FOLDER = '/proc/driver/nvidia/gpus'

export class FaultWatch {
  readonly #timer: NodeJS.Timeout
  readonly #listeners = new Set<(fault: GpuFault) => void>()
  /** Undefined where the kernel's log cannot be read. Then nothing is ever told. */
  #log: KernelLog | undefined
  #unitsAt: ReadonlyMap<string, UnitId[]> = new Map()
  #looks = new Queue()

  constructor(
    devices: ReadonlyMap<UnitId, GpuDevice>,
    { log, driverFolder = DRIVER_FOLDER }: { log?: string; driverFolder?: string } = {}
  ) {
    void this.#looks.run(async () => await this.#open(devices, log, driverFolder)).catch(() => {})
    this.#timer = setInterval(() => void this.look(), LOOK_EVERY_MS).unref()
  }

  async #open(devices: ReadonlyMap<UnitId, GpuDevice>, log: string | undefined, driverFolder: string): Promise<void> {
    this.#log = await KernelLog.open(log)
    this.#unitsAt = await findUnits(devices, driverFolder)
  }

  /** Returns what ends it. */
  subscribe(onFault: (fault: GpuFault) => void): () => void {
    this.#listeners.add(onFault)
    return () => void this.#listeners.delete(onFault)
  }

  /** Reads the log now. For whoever needs to know why a program has just failed. */
  look(): Promise<void> {
    return this.#looks.run(async () => await this.#look()).catch(() => {})
  }

  async #look(): Promise<void> {
    const xids = ((await this.#log?.read()) ?? []).flatMap((line) => parseXid(line) ?? [])
    for (const xid of xids) {
      const fault = faultOf(xid)
      const units = this.#unitsAt.get(xid.pci) ?? []
      if (fault !== undefined && units.length > 0) for (const tell of this.#listeners) tell({ units, ...fault })
    }
  }

  async close(): Promise<void> {
    clearInterval(this.#timer)
    this.#listeners.clear()
    await this.#looks.idle()
    await this.#log?.close()
  }
}

/** The units at each PCI address. The driver has a folder for each GPU, named after its address. */
async function findUnits(
  devices: ReadonlyMap<UnitId, GpuDevice>,
  folder: string
): Promise<ReadonlyMap<string, UnitId[]>> {
  const addresses = await readdir(folder).catch(() => [])
  const found = addresses.map(async (address) => {
    const text = await readFile(join(folder, address, 'information'), 'utf8').catch(() => '')
    const own = parseMinor(text)
    const units = [...devices].filter(([, { minor }]) => minor === own).map(([unit]) => unit)
    return [pciKey(address), units] as const
  })
  return new Map(await Promise.all(found))
}
