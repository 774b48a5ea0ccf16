/**
 * Detects whether a job's GPUs are idle, and why. A minute or two of checkpointing, evaluation or loading does not
 * deserve a warning.
 */
import type * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { CPU_METER, type UsageMeter } from './view.ts'
import { IdleReason } from './idle-reason.ts'
import type { IdleSchema } from './schema.ts'

/** A GPU below this utilization is idle. Desktops and drivers use a few percent. */
export const BUSY_PCT = 5
/** At or above this CPU utilization, idle GPUs are attributed to CPU-bound work. */
const BUSY_CPU_PCT = 50
/**
 * A GPU that uses less memory than this was never opened. The driver and a desktop use less, and a CUDA context with a
 * small model uses more.
 */
const UNUSED_MIB = 300

export const IDLE_MS = 3 * 60_000
/** The idle threshold when the cause is uncertain. It is longer, because the program may just be loading. */
export const UNEXPLAINED_IDLE_MS = 5 * 60_000

/** The idle GPUs of a job. */
export type Idle = z.infer<typeof IdleSchema>

/** The usage of one member that has GPUs. */
export interface GpuMember {
  peer: PeerId
  /** The time since any of its GPUs was last busy, or since its program started. */
  idleMs: number
  meters: ReadonlyArray<Pick<UsageMeter, 'unit' | 'now' | 'peak'>>
  /** The download progress of its datasets. Absent if none is downloading. */
  dataPct?: number | undefined
}

export function isBusy(meters: GpuMember['meters']): boolean {
  // In MIG mode the driver does not report a slice's utilization, so a slice never counts as idle.
  return meters.some(
    ({ unit, now: { utilisationPct } }) =>
      unit !== CPU_METER && (utilisationPct === undefined || utilisationPct >= BUSY_PCT)
  )
}

/** Returns undefined if no member's GPUs have been idle long enough to report. */
export function findIdle(members: readonly GpuMember[]): Idle | undefined {
  const idle = members.filter((member) => member.idleMs >= IDLE_MS)
  if (idle.length === 0) return undefined
  const idleMs = Math.min(...idle.map((member) => member.idleMs))
  const report = { peers: idle.map(({ peer }) => peer), busy: busyPeers(members, idle), idleMs }
  const downloadPcts = idle.flatMap(({ dataPct }) => (dataPct === undefined ? [] : [dataPct]))
  if (downloadPcts.length > 0) return { ...report, reason: IdleReason.data, dataPct: Math.min(...downloadPcts) }
  // A GPU counts as busy while it waits in an NCCL collective. So an idle member that is CPU-bound is the one holding
  // up the others.
  const isComputing = idle.some(({ meters }) => (cpuUtilisationOf(meters) ?? 0) >= BUSY_CPU_PCT)
  if (report.busy.length > 0) return { ...report, reason: isComputing ? IdleReason.cpu : IdleReason.behind }
  // Programs often prepare their data first, and use the GPU later.
  if (idleMs < UNEXPLAINED_IDLE_MS) return undefined
  if (idle.every(isUnused)) return { ...report, reason: IdleReason.unused }
  return { ...report, reason: isComputing ? IdleReason.cpu : IdleReason.unknown }
}

function busyPeers(members: readonly GpuMember[], idle: readonly GpuMember[]): PeerId[] {
  return members.filter((member) => !idle.includes(member) && isBusy(member.meters)).map(({ peer }) => peer)
}

function isUnused({ meters }: GpuMember): boolean {
  return meters.every(
    ({ unit, peak: { utilisationPct = 0, memoryMib = Infinity } }) =>
      unit === CPU_METER || (utilisationPct < BUSY_PCT && memoryMib < UNUSED_MIB)
  )
}

function cpuUtilisationOf(meters: GpuMember['meters']): number | undefined {
  return meters.find(({ unit }) => unit === CPU_METER)?.now.utilisationPct
}
