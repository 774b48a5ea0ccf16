/** Watches the kernel log for GPU errors, and reports the affected units. */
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
  /** Programs that use the GPU cannot continue. */
  isFatal: boolean
}

export type GpuFaults = Pick<FaultWatch, 'subscribe' | 'look'>

/** Each poll costs one system call. */
const POLL_INTERVAL_MS = 500
const DRIVER_FOLDER = '/proc/driver/nvidia/gpus'

export class FaultWatch {
  readonly #timer: NodeJS.Timeout
  readonly #listeners = new Set<(fault: GpuFault) => void>()
  /** Undefined if the kernel log is unreadable. No faults are reported then. */
  #log: KernelLog | undefined
  #unitsByPciAddress: ReadonlyMap<string, UnitId[]> = new Map()
  #pollQueue = new Queue()

  constructor(
    devices: ReadonlyMap<UnitId, GpuDevice>,
    { log, driverFolder = DRIVER_FOLDER }: { log?: string; driverFolder?: string } = {}
  ) {
    void this.#pollQueue.run(async () => await this.#open(devices, log, driverFolder)).catch(() => {})
    this.#timer = setInterval(() => void this.look(), POLL_INTERVAL_MS).unref()
  }

  async #open(devices: ReadonlyMap<UnitId, GpuDevice>, log: string | undefined, driverFolder: string): Promise<void> {
    this.#log = await KernelLog.open(log)
    this.#unitsByPciAddress = await findUnits(devices, driverFolder)
  }

  /** Returns a function that unsubscribes. */
  subscribe(onFault: (fault: GpuFault) => void): () => void {
    this.#listeners.add(onFault)
    return () => void this.#listeners.delete(onFault)
  }

  /** Reads the log immediately, for callers that need to know why a program just failed. */
  look(): Promise<void> {
    return this.#pollQueue.run(async () => await this.#readFaults()).catch(() => {})
  }

  async #readFaults(): Promise<void> {
    const xids = ((await this.#log?.read()) ?? []).flatMap((line) => parseXid(line) ?? [])
    for (const xid of xids) {
      const fault = faultOf(xid)
      const units = this.#unitsByPciAddress.get(xid.pci) ?? []
      if (fault !== undefined && units.length > 0) for (const listener of this.#listeners) listener({ units, ...fault })
    }
  }

  async close(): Promise<void> {
    clearInterval(this.#timer)
    this.#listeners.clear()
    await this.#pollQueue.idle()
    await this.#log?.close()
  }
}

/** Maps PCI addresses to units. The driver has a directory for each GPU, named after its address. */
async function findUnits(
  devices: ReadonlyMap<UnitId, GpuDevice>,
  folder: string
): Promise<ReadonlyMap<string, UnitId[]>> {
  const addresses = await readdir(folder).catch(() => [])
  const found = addresses.map(async (address) => {
    const text = await readFile(join(folder, address, 'information'), 'utf8').catch(() => '')
    const gpuMinor = parseMinor(text)
    const units = [...devices].filter(([, { minor }]) => minor === gpuMinor).map(([unit]) => unit)
    return [pciKey(address), units] as const
  })
  return new Map(await Promise.all(found))
}
