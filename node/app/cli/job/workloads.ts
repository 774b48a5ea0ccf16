/** A common view of services, maps, studies and pipelines, for the job commands. */
import { UsageError } from '../../command/errors.ts'
import { plain, shellWord } from '../../format/text.ts'
import { responseJson, type ApiClient, NodeAnswerError } from '../../http/client.ts'

/** The command that manages each kind of workload. */
const COMMANDS = { service: 'serve', map: 'map', study: 'tune', pipeline: 'pipeline' } as const

export interface Workload {
  kind: keyof typeof COMMANDS
  name: string
  isActive: boolean
  /** The ids of its jobs. Some may have ended. */
  jobs: string[]
}

/** Lists the workloads of all kinds. In the API, pipelines are called `steps`. */
export async function listWorkloads(client: ApiClient): Promise<Workload[]> {
  const lists = await Promise.all([
    responseJson(client.services.$get()).then(({ services, joined }) => [
      ...services.map((workload) => workloadOf('service', workload, workload.replicas)),
      // A deputy lists its services itself.
      ...joined
        .filter(({ places }) => places?.every((on) => !on.startsWith('@')))
        .map(({ name }) => workloadOf('service', { name, state: '' }, []))
    ]),
    responseJson(client.maps.$get()).then(({ maps }) =>
      maps.map((workload) => workloadOf('map', workload, workload.workers))
    ),
    responseJson(client.studies.$get()).then(({ studies }) =>
      studies.map((workload) => workloadOf('study', workload, workload.trials))
    ),
    responseJson(client.steps.$get()).then(({ steps }) =>
      steps.map((workload) => workloadOf('pipeline', workload, workload.steps))
    )
  ])
  return lists.flat()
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
export async function stopBatchWorkload(client: ApiClient, { kind, name }: Workload): Promise<void> {
  try {
    if (kind === 'map') await responseJson(client.maps[':map'].stop.$post({ param: { map: name } }))
    if (kind === 'study') await responseJson(client.studies[':study'].stop.$post({ param: { study: name } }))
    if (kind === 'pipeline') await responseJson(client.steps[':steps'].stop.$post({ param: { steps: name } }))
  } catch (error) {
    if (!(error instanceof NodeAnswerError && error.code.endsWith('_OVER'))) throw error
  }
}

/** @param nodeFlags the flags that select the node */
export function workloadCommand(
  { kind, name }: Pick<Workload, 'kind' | 'name'>,
  verb: 'show' | 'stop',
  nodeFlags: string
): string {
  return `swarm ${COMMANDS[kind]} ${verb} ${shellWord(plain(name))}${nodeFlags}`
}

export function notAJobError(workload: Workload, nodeFlags: string): UsageError {
  return new UsageError(
    `'${workload.name}' is a ${workload.kind}, not a job`,
    `stop it with \`${workloadCommand(workload, 'stop', nodeFlags)}\`; to cancel a single job, give its ID`
  )
}
