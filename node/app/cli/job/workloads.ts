/** Services, maps, studies and pipelines, as the commands for jobs see them. */
import { UsageError } from '../../command/errors.ts'
import { plain, shellWord } from '../../format/text.ts'
import { answer, type ApiClient, NodeAnswerError } from '../../http/client.ts'

/** The command that manages each kind of workload. */
const COMMANDS = { service: 'serve', map: 'map', study: 'tune', pipeline: 'pipeline' } as const

export interface Workload {
  kind: keyof typeof COMMANDS
  name: string
  isActive: boolean
  /** The ids of its jobs. Some may have ended. */
  jobs: string[]
}

/** A list that the node cannot give, as an older one may not, counts as empty. */
export async function listWorkloads(client: ApiClient): Promise<Workload[]> {
  const lists = await Promise.allSettled([
    answer(client.services.$get()).then(({ services }) =>
      services.map((one) => workloadOf('service', one, one.replicas))
    ),
    answer(client.maps.$get()).then(({ maps }) => maps.map((one) => workloadOf('map', one, one.workers))),
    answer(client.studies.$get()).then(({ studies }) => studies.map((one) => workloadOf('study', one, one.trials))),
    answer(client.steps.$get()).then(({ steps }) => steps.map((one) => workloadOf('pipeline', one, one.steps)))
  ])
  return lists.flatMap((list) => (list.status === 'fulfilled' ? list.value : []))
}

function workloadOf(
  kind: Workload['kind'],
  { name, state }: { name: string; state: string },
  parts: ReadonlyArray<{ job?: string | undefined }>
): Workload {
  return {
    kind,
    name,
    isActive: kind === 'service' || state === 'running',
    jobs: parts.flatMap(({ job }) => job ?? [])
  }
}

/** Stops a map, study or pipeline, unless it has just ended. Does not wait for its jobs. */
export async function stopRun(client: ApiClient, { kind, name }: Workload): Promise<void> {
  try {
    if (kind === 'map') await answer(client.maps[':map'].stop.$post({ param: { map: name } }))
    if (kind === 'study') await answer(client.studies[':study'].stop.$post({ param: { study: name } }))
    if (kind === 'pipeline') await answer(client.steps[':steps'].stop.$post({ param: { steps: name } }))
  } catch (error) {
    if (!(error instanceof NodeAnswerError && error.code.endsWith('_OVER'))) throw error
  }
}

/** @param where the flags that select the node */
export function workloadCommand(
  { kind, name }: Pick<Workload, 'kind' | 'name'>,
  verb: 'show' | 'stop',
  where: string
): string {
  return `swarm ${COMMANDS[kind]} ${verb} ${shellWord(plain(name))}${where}`
}

export function notAJob(workload: Workload, where: string): UsageError {
  return new UsageError(
    `'${workload.name}' is a ${workload.kind}, not a job`,
    `stop it with \`${workloadCommand(workload, 'stop', where)}\`; to cancel a single job, give its ID`
  )
}
