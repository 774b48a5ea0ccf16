/** Warns of jobs that give up before their estimated start. */
import type { JSX } from 'preact'
import type { JobView } from '../../../jobs/job.ts'
import type { NetworkQueue } from '../../../jobs/machine-schema.ts'
import { type GiveUpWarning, giveUpWarnings, MAX_GIVE_UP_WARNINGS, moreGiveUpLines } from '../../format/give-up.ts'
import { capitalised } from '../../format/text.ts'
import { duration } from '../../format/units.ts'
import { apiRequest, useLive } from '../api.tsx'
import { Button } from './controls.tsx'
import { IS_REMOTE_VIEWER, UntrustedText } from './layout.tsx'

const POLL_INTERVAL_MS = 10_000

/** The queue is fetched only while one of these jobs is in it. */
export function useGiveUpWarnings(jobs: ReadonlyArray<Pick<JobView, 'job' | 'waiting'>>): GiveUpWarning[] {
  const queued = new Set(jobs.flatMap(({ job, waiting }) => (waiting?.untilAt === undefined ? [] : job)))
  const { data: queue } = useLive<NetworkQueue>(queued.size === 0 ? undefined : 'queue', POLL_INTERVAL_MS)
  return queue === undefined ? [] : giveUpWarnings(queue).filter(({ job }) => queued.has(job))
}

/** @param isOwnNode whether this node manages the jobs. A deputy's job is extended by the command. */
export function GiveUpNotices(props: { warnings: readonly GiveUpWarning[]; isOwnNode?: boolean }): JSX.Element | null {
  const { warnings, isOwnNode = false } = props
  if (warnings.length === 0) return null
  return (
    <div class="notice warn give-up">
      {warnings.slice(0, MAX_GIVE_UP_WARNINGS).map(({ job, text, waitMs, command }) => (
        <div key={job}>
          <UntrustedText>{text}</UntrustedText>.{' '}
          {isOwnNode && !IS_REMOTE_VIEWER ? (
            <Button onClick={async () => await apiRequest('POST', `jobs/${job}/extend`, { waitMs })}>
              Wait up to {duration(waitMs)}
            </Button>
          ) : (
            <>
              To keep its place: <code>{command}</code>
            </>
          )}
        </div>
      ))}
      {moreGiveUpLines(warnings).map((line) => (
        <p>{capitalised(line)}.</p>
      ))}
    </div>
  )
}
