/** The cells of the list of jobs and workloads, for the terminal and the dashboard. */
import { isWorkload, type Row } from '../../workloads/list/page.ts'
import { isActive, type WorkloadRow } from '../../workloads/list/rows.ts'
import { plain } from './text.ts'
import { duration } from './units.ts'

const PARTS = { service: 'replicas', map: 'pieces', study: 'trials', pipeline: 'steps' } as const

/** `40/100 pieces, 2 failed` */
export function progressText({ kind, progress }: WorkloadRow): string {
  if (progress === undefined) return ''
  const { done, failed, total } = progress
  return `${done}/${total} ${PARTS[kind]}${failed === 0 ? '' : `, ${failed} failed`}`
}

export function commandOf(row: Row): string[] {
  return isWorkload(row) ? row.command : (row.typedCommand ?? row.command)
}

/** What is shown where the user typed no command: for a pipeline, and for the worker of a map. */
export function commandStandIn(row: Row): string | undefined {
  if (isWorkload(row)) return row.steps && plain(`(steps: ${row.steps.join(', ')})`)
  return row.parent !== undefined && row.command.includes('_swarm_map.py') ? '(map worker)' : undefined
}

export function providersOf(row: Row): string[] {
  return isWorkload(row) ? row.providers : row.members.map(({ name }) => name)
}

/** For a workload, the time since its submission. Empty if it is unknown, or the job has not started. */
export function ranText(row: Row): string {
  if (isWorkload(row) && row.endedAt === undefined && !isActive(row)) return ''
  const startedAt = isWorkload(row) ? row.submittedAt : row.startedAt
  return startedAt === undefined ? '' : duration(Math.max(0, (row.endedAt ?? Date.now()) - startedAt))
}
