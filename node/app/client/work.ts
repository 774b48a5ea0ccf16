/** The client's handles for maps, studies and services. */
import { SwarmError } from '../../../protocol/errors.ts'
import { acceptedWarnings, verdictText } from '../../jobs/hazards.ts'
import { isSettled, rolloutFailure } from '../format/service.ts'
import { responseJson, type ApiClient } from '../http/client.ts'
import { changesOfJobs, changeWarnings } from '../job-text/package-changes.ts'
import type { Warn } from './job.ts'
import { acrossRestarts } from './restarts.ts'
import type { ServiceAddress, Work } from './swarm.ts'
import type { MapState, StudyState } from './types.ts'

interface StateReader<State> {
  /** Fetches the current state. */
  now: () => Promise<State>
  /** Long-polls for the first state after version `since`. */
  next: (query: { since: string }) => Promise<State>
}

/** Long-polls the state until `isDone` holds. */
async function pollUntil<State extends { version: number }>(
  { now, next }: StateReader<State>,
  isDone: (state: State) => boolean
): Promise<State> {
  // Version numbers reset when the node restarts, so each retry first reads the current one.
  return await acrossRestarts(async () => {
    let state = await now()
    while (!isDone(state)) state = await next({ since: String(state.version) })
    return state
  })
}

function hasEnded({ state }: MapState | StudyState): boolean {
  return state !== 'running'
}

/**
 * Returns the final state if the workload succeeded.
 * @param problemOf describes why a completed workload still counts as failed, by the same rules as the exit codes of
 * `swarm map` and `swarm tune`; '' if it succeeded
 * @throws SwarmError unless it succeeded
 */
function requireSuccess<State extends MapState | StudyState>(
  finalState: State,
  problemOf: (state: State) => string
): State {
  const problem =
    finalState.state === 'completed'
      ? problemOf(finalState) || verdictText(finalState)
      : `it is ${finalState.state} ${finalState.reason}`.trim()
  if (problem === '') return finalState
  throw new SwarmError('WorkError', 'ERR_NOT_COMPLETED', `${finalState.name}: ${problem}`)
}

function mapProblem({ failed, pieces, failures }: MapState): string {
  return failed === 0 ? '' : `${failed} of ${pieces} pieces failed: ${failures[0]?.reason ?? ''}`
}

function studyProblem({ best, trials }: StudyState): string {
  return best === undefined ? `no trial has succeeded: ${trials.at(-1)?.reason ?? ''}` : ''
}

export function mapOf(client: ApiClient, name: string, warn: Warn): Work<MapState> {
  const api = client.maps[':map']
  const param = { map: name }
  const now = async () => await responseJson(api.$get({ param }))
  const next: StateReader<MapState>['next'] = async (query) => await responseJson(api.wait.$get({ param, query }))
  const stop = async () => void (await responseJson(api.stop.$post({ param })))
  const wait = async () => {
    const finalState = await pollUntil({ now, next }, hasEnded)
    warn([...(finalState.warnings ?? []), ...acceptedWarnings(finalState)])
    return requireSuccess(finalState, mapProblem)
  }
  return { name, state: now, wait, stop }
}

export function studyOf(client: ApiClient, name: string, warn: Warn): Work<StudyState> {
  const api = client.studies[':study']
  const param = { study: name }
  const now = async () => await responseJson(api.$get({ param }))
  const next: StateReader<StudyState>['next'] = async (query) => await responseJson(api.wait.$get({ param, query }))
  const stop = async () => void (await responseJson(api.stop.$post({ param })))
  const wait = async () => {
    const finalState = await pollUntil({ now, next }, hasEnded)
    warn([...changeWarnings(await changesOfJobs(client, finalState.trials)), ...acceptedWarnings(finalState)])
    return requireSuccess(finalState, studyProblem)
  }
  return { name, state: now, wait, stop }
}

export function serviceOf(client: ApiClient, name: string, warn: Warn): Work<ServiceAddress> {
  const api = client.services[':service']
  const param = { service: name }
  const now = async () => await responseJson(api.$get({ param }))
  const withAddress = async (state: Awaited<ReturnType<typeof now>>): Promise<ServiceAddress> => {
    const { address, key } = await responseJson(client.services.$get())
    return { ...state, address, key }
  }
  return {
    name,
    state: async () => await withAddress(await now()),
    async wait() {
      const next = async (query: { since: string }) => await responseJson(api.wait.$get({ param, query }))
      const state = await pollUntil({ now, next }, isSettled)
      warn(changeWarnings(await changesOfJobs(client, state.replicas)))
      const failure = rolloutFailure(state)
      if (failure !== undefined) throw new SwarmError('WorkError', 'ERR_NOT_READY', failure)
      return await withAddress(state)
    },
    stop: async () => void (await responseJson(api.$delete({ param })))
  }
}
