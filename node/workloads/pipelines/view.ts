/** Builds the user-facing view of a pipeline. */
import type { JobId } from '../../../protocol/messages/messages.ts'
import { StepPhase } from '../../../protocol/steps/order.ts'
import { JobPhase, type JobView } from '../../jobs/job.ts'
import { waitingText } from '../base/waiting-text.ts'
import type { MapView } from '../maps/setup.ts'
import { resultsReadBy } from './order.ts'
import { type StepsSetup, StepsState, type StepsView, type StepView } from './setup.ts'
import type { StepMaps } from './step-maps.ts'
import { omitUndefined } from '../../core/given.ts'
import { pricesOf } from '../base/program-job.ts'

/** @param jobOf returns undefined for a job that ended long ago */
export function viewOf(
  setup: StepsSetup,
  maps: Pick<StepMaps, 'nameOf' | 'viewOf'>,
  jobOf: (job: JobId) => JobView | undefined,
  jobs: () => readonly JobView[]
): Omit<StepsView, 'version'> {
  const { name, output, openedAt, end, warnings } = setup
  const steps = setup.steps.map((step): StepView => {
    const { phase, reason, provider, startedAt, endedAt, pieces, jobId, map } = step
    const view = jobId === undefined || step.phase !== StepPhase.running ? undefined : jobOf(jobId)
    return {
      name: step.name,
      phase,
      ...omitUndefined({ provider, output: step.output, startedAt, endedAt, pieces }),
      ...omitUndefined({
        job: jobId,
        provider: view && providerOf(view),
        unreachableSinceAt: view?.unreachableSinceAt
      }),
      after: [...new Set([...step.after, ...resultsReadBy(step)])],
      ...omitUndefined({ waitsFor: view?.waitsFor }),
      ...pricesOf(step.job),
      doing: view?.phase ?? '',
      reason: waitingText(step.job, view, jobs) || reason,
      ...(map === undefined ? {} : { map: maps.nameOf(step.name), ...mapProgress(maps.viewOf(step.name)) })
    }
  })
  return {
    name,
    state: end?.state ?? StepsState.running,
    steps,
    output,
    openedAt,
    ...omitUndefined({ endedAt: end?.at, warnings })
  }
}

/** The progress of a step's map. */
function mapProgress(map: MapView | undefined): Partial<StepView> {
  if (map === undefined) return {}
  const { pieces, done, failed, note, workers } = map
  const isReady = workers.some(({ state }) => state === 'ready')
  return { pieces: { pieces, done, failed }, reason: note, doing: isReady ? JobPhase.running : JobPhase.waiting }
}

export function providerOf({ members }: JobView): string {
  return members.map(({ name }) => name).join(', ')
}
