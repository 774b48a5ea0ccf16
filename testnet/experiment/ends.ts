/** Reports why jobs ended. This is printed next to the metrics table, and saved in the manifest. */
import { EndCause } from '../../protocol/messages/messages.ts'
import type { RunOutcome } from './outcome.ts'

/** The phrase for each cause. It follows a job count, as in "3 lost a provider". */
const CAUSE_PHRASES: Readonly<Record<EndCause, string>> = {
  [EndCause.succeeded]: 'succeeded',
  [EndCause.failed]: 'failed in their program',
  [EndCause.outOfMemory]: 'ran out of memory',
  [EndCause.stopped]: 'were stopped',
  [EndCause.termOver]: 'ran out of time',
  [EndCause.providerLost]: 'lost a provider',
  [EndCause.driverLost]: 'lost the lead',
  [EndCause.runtimeFailed]: 'lost Ray',
  [EndCause.lapsed]: 'lost a lease',
  [EndCause.unpaid]: 'stopped paying',
  [EndCause.restarted]: 'lost a provider whose node restarted',
  [EndCause.released]: 'were released',
  [EndCause.noProvider]: 'found no provider',
  [EndCause.notStarted]: 'never started',
  [EndCause.withdrawn]: 'lost a provider that withdrew',
  [EndCause.preparing]: 'ended during preparation',
  [EndCause.environmentFailed]: 'failed to build their environment',
  [EndCause.dataFailed]: 'failed to load their data'
}

/** Counts jobs by end cause across runs, most frequent cause first. */
export function countEndCauses(
  outcomes: ReadonlyArray<Pick<RunOutcome, 'ends'>>
): Array<{ cause: string; jobs: number }> {
  const jobsByCause = new Map<string, number>()
  for (const { ends } of outcomes)
    for (const [cause, jobs] of Object.entries(ends)) jobsByCause.set(cause, (jobsByCause.get(cause) ?? 0) + jobs)
  return [...jobsByCause]
    .map(([cause, jobs]) => ({ cause: CAUSE_PHRASES[cause as EndCause] ?? cause, jobs }))
    .toSorted((a, b) => b.jobs - a.jobs)
}

/** `13 jobs ended: 10 succeeded, 3 lost a provider`. Empty if none ended. */
export function formatEndCauses(outcomes: ReadonlyArray<Pick<RunOutcome, 'ends'>>): string {
  const ends = countEndCauses(outcomes)
  const total = ends.reduce((sum, { jobs }) => sum + jobs, 0)
  const list = ends.map(({ cause, jobs }) => `${jobs.toLocaleString('en-US')} ${cause}`).join(', ')
  return total === 0 ? '' : `${total.toLocaleString('en-US')} ${total === 1 ? 'job' : 'jobs'} ended: ${list}`
}
