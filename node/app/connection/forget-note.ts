/**
 * `--forget` asks providers to delete a job's data afterwards. Unlike `swarm run`, workload commands do not wait for
 * those deletions, so they print this note.
 */
import type { Sink } from '../terminal/output.ts'
import type { Outgoing } from './strangers.ts'

export function printDeletionNotice(err: Sink, jobs: ReadonlyArray<Outgoing['job']>): void {
  if (!jobs.some(({ needs }) => needs?.forget === true)) return
  err.line(
    '--forget: your node requests deletions in the background, so keep it running until `swarm job show JOB` confirms them; for earlier runs, use `swarm data forget NAME`'
  )
}
