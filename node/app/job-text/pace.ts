/** Warns if a training would be faster without its slowest members. Every step of DDP waits for the slowest GPU. */
import { publishedLogSpeed, publishedTeraflops } from '../../../protocol/market/gpu-speeds.ts'
import type { PlanRow } from '../../../protocol/requester/job.ts'
import { plain } from '../format/text.ts'
import { listed } from '../format/units.ts'

/** Speeds are estimates, so a smaller gain is not worth a warning. */
const MIN_SPEEDUP = 1.25

interface Member {
  row: PlanRow
  /** The speed of one of its GPUs, relative to the other members. */
  speed: number
}

/**
 * Undefined if all members help, or if their speeds are unknown.
 * @param isTotal whether the job has `--total-gpus` instead of `--nodes`
 */
export function paceWarning(rows: readonly PlanRow[], isTotal: boolean): string | undefined {
  const members = fastestFirst(rows.filter(({ role }) => role === 'member'))
  const gangs = members.map((_, index) => members.slice(0, index + 1))
  const [best] = gangs.toSorted((a, b) => throughput(b) - throughput(a))
  if (best === undefined) return undefined
  const speedup = throughput(best) / throughput(members)
  if (!(speedup >= MIN_SPEEDUP)) return undefined
  // A smaller total alone could go to the slow provider again, if that has the most GPUs.
  const models = [...new Set(best.map(({ row }) => plain(row.model)))].join(',')
  const flags = isTotal ? `--total-gpus ${unitCount(best)} --gpus ${models}` : `--nodes ${best.length}`
  const slow = listed(members.slice(best.length).map(memberText))
  return `data-parallel training waits for ${slow}: ${listed(best.map(memberText))} alone would probably be ${speedup.toFixed(1)} times as fast (${flags})`
}

/** Empty if the speeds cannot be compared, or if the members run different layers of a split model. */
function fastestFirst(rows: readonly PlanRow[]): Member[] {
  const areComparable =
    rows.every(({ model }) => publishedTeraflops(model) !== undefined) ||
    rows.every(({ model }) => model === rows[0]?.model)
  if (!areComparable || rows.some(({ layers }) => layers !== undefined)) return []
  // Estimated run times include what earlier runs have measured.
  const hasEstimates = rows.every(({ expected }) => expected !== undefined)
  const speedOf = ({ expected, model }: PlanRow): number =>
    hasEstimates && expected !== undefined ? 1 / expected.ms : Math.exp(publishedLogSpeed(model))
  return rows.map((row) => ({ row, speed: speedOf(row) })).sort((a, b) => b.speed - a.speed)
}

function throughput(members: readonly Member[]): number {
  return unitCount(members) * Math.min(...members.map(({ speed }) => speed))
}

function unitCount(members: readonly Member[]): number {
  return members.reduce((sum, { row }) => sum + row.units.length, 0)
}

function memberText({ row }: Member): string {
  return `${plain(row.name)}'s ${plain(row.model).toUpperCase()}`
}
