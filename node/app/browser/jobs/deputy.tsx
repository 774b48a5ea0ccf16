/** Adds the work of the user's deputy to the dashboard's lists. */
import type { JSX } from 'preact'
import { newestRowFirst, type Row } from '../../../workloads/list/page.ts'
import { type DeputyMark, listNotes, markOf } from '../../format/place.ts'
import type { DeputyRowsJson, DeputyServicesJson } from '../../schema/deputy.ts'
import { useLive } from '../api.tsx'
import { UntrustedText } from '../parts/layout.tsx'

/** Each request makes the node ask the host for the whole report. */
const POLL_INTERVAL_MS = 10_000

export type PlacedRow = Row & DeputyMark

/**
 * Has no rows until the node has responded, so a silent host does not delay this node's rows.
 * @param filter `state` and `text`, as in the job list; with undefined, nothing is requested
 */
export function useDeputyRows(filter: Record<string, string> | undefined): DeputyRowsJson {
  const path = filter && `deputy/jobs?${new URLSearchParams({ ...filter, plans: 'false' })}`
  return useLive<DeputyRowsJson>(path, POLL_INTERVAL_MS).data ?? { rows: [], isComplete: true }
}

export function useDeputyServices(): DeputyServicesJson {
  return useLive<DeputyServicesJson>('deputy/services', POLL_INTERVAL_MS).data ?? { rows: [], isComplete: true }
}

/** @param hasOlder whether this node has older rows, between which the deputy's would belong */
export function mergeRows(own: readonly Row[], { deputy, rows }: DeputyRowsJson, hasOlder = false): PlacedRow[] {
  if (deputy === undefined) return [...own]
  const all = [...own, ...rows.map((row) => ({ ...row, ...markOf(deputy) }))].sort(newestRowFirst)
  return hasOlder ? all.slice(0, all.findLastIndex((row) => own.includes(row)) + 1) : all
}

/** Says if the deputy's rows are old or incomplete, and which results it will delete. */
export function DeputyNotes({ of: { deputy, isComplete } }: { of: Omit<DeputyRowsJson, 'rows'> }): JSX.Element | null {
  const notes = deputy === undefined ? [] : listNotes(deputy, isComplete)
  if (notes.length === 0) return null
  return (
    <div class="notice warn">
      {notes.map((note) => (
        <p>
          <UntrustedText>{note}</UntrustedText>
        </p>
      ))}
    </div>
  )
}
