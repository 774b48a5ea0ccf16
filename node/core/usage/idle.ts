/**
 * Decides whether a job's GPUs idle, and what for. Programs save checkpoints, evaluate and load for a minute or two, which
 * is not worth a warning.
 */
import type * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { CPU_METER, type UsageMeter } from './view.ts'
import { IdleReason } from './idle-reason.ts'
import type { IdleSchema } from './schema.ts'

/** A GPU that is less busy than this idles. Desktops and drivers take a few percent. */
export const BUSY_PCT = 5
/** From so much on, a program that computes on the CPU is what the GPUs wait for. */
const BUSY_CPU_PCT = 50
/** The driver's own part of a GPU's memory, and that of a desktop. A CUDA context with a small model takes more. */
const UNUSED_MIB = 300

export const IDLE_MS = 3 * 60_000
/** Without a reason that is known for sure, the program gets more time: it may only be loading. */
export const UNEXPLAINED_IDLE_MS = 5 * 60_000

/** The idle GPUs of a job. */
export type Idle = z.infer<typeof IdleSchema>

/** What is known of one member with GPUs. */
export interface GpuMember {
  peer: PeerId
  /** Since one of its GPUs was busy, or its program started. */
  idleMs: number
  meters: ReadonlyArray<Pick<UsageMeter, 'unit' | 'now' | 'peak'>>
  dataPct?: number | undefined
}

export function isBusy(meters: GpuMember['meters']): boolean {
  // In MIG mode the driver does not tell how busy a slice is. It never counts as idle.
  return meters.some(
    ({ unit, now: { utilisationPct } }) =>
      unit !== CPU_METER && (utilisationPct === undefined || utilisationPct >= BUSY_PCT)
  )
}

/** Undefined if no member's GPUs have idled for long enough to say so. */
export function findIdle(members: readonly GpuMember[]): Idle | undefined {
  const idle = members.filter((member) => member.idleMs >= IDLE_MS)
  if (idle.length === 0) return undefined
  const idleMs = Math.min(...idle.map((member) => member.idleMs))
  const found = { peers: idle.map(({ peer }) => peer), busy: busyOf(members, idle), idleMs }
  const waiting = idle.flatMap(({ dataPct }) => (dataPct === undefined ? [] : [dataPct]))
  if (waiting.length > 0) return { ...found, reason: IdleReason.data, dataPct: Math.min(...waiting) }
  // A GPU counts as busy while it waits for others in NCCL. So the member that computes on its CPU holds up the others.
  const isComputing = idle.some(({ meters }) => (cpuOf(meters) ?? 0) >= BUSY_CPU_PCT)
  if (found.busy.length > 0) return { ...found, reason: isComputing ? IdleReason.cpu : IdleReason.behind }
  // Programs often prepare their data first, and use the GPU later.
  if (idleMs < UNEXPLAINED_IDLE_MS) return undefined
  if (idle.every(isUnused)) return { ...found, reason: IdleReason.unused }
  return { ...found, reason: isComputing ? IdleReason.cpu : IdleReason.unknown }
}

function busyOf(members: readonly GpuMember[], idle: readonly GpuMember[]): PeerId[] {
  return members.filter((member) => !idle.includes(member) && isBusy(member.meters)).map(({ peer }) => peer)
}

function isUnused({ meters }: GpuMember): boolean {
  return meters.every(
    ({ unit, peak: { utilisationPct = 0, memoryMib = Infinity } }) =>
      unit === CPU_METER || (utilisationPct < BUSY_PCT && memoryMib < UNUSED_MIB)
  )
}

function cpuOf(meters: GpuMember['meters']): number | undefined {
  return meters.find(({ unit }) => unit === CPU_METER)?.now.utilisationPct
}
