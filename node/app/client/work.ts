/** The client's handles for maps, studies and services. */
import { SwarmError } from '../../../protocol/errors.ts'
import { isSettled } from '../format/service.ts'
import { answer, type ApiClient } from '../http/client.ts'
import { changesOfJobs, changeWarnings } from '../job-text/package-changes.ts'
import type { Warn } from './job.ts'
import { acrossRestarts } from './restarts.ts'
import type { ServiceAddress, Work } from './swarm.ts'
import type { MapState, StudyState } from './types.ts'

interface Look<State> {
  now: () => Promise<State>
  /** The next state after the one with this version. */
  next: (query: { since: string }) => Promise<State>
}

/** Looks again as soon as something has changed, until it is enough. */
async function lookUntil<State extends { version: number }>(
  { now, next }: Look<State>,
  isEnough: (state: State) => boolean
): Promise<State> {
  // Versions start over with the node, so each retry reads the current one.
  return await acrossRestarts(async () => {
    let state = await now()
    while (!isEnough(state)) state = await next({ since: String(state.version) })
    return state
  })
}

function hasEnded({ state }: MapState | StudyState): boolean {
  return state !== 'running'
}

/**
 * @param problemOf what a complete one lacks, as `swarm map` and `swarm tune` have it for their exit codes
 * @throws SwarmError unless it is complete
 */
function completed<State extends MapState | StudyState>(ended: State, problemOf: (state: State) => string): State {
  const problem = ended.state === 'completed' ? problemOf(ended) : `it is ${ended.state} ${ended.reason}`.trim()
  if (problem === '') return ended
  throw new SwarmError('WorkError', 'ERR_NOT_COMPLETED', `${ended.name}: ${problem}`)
}

function mapProblem({ failed, pieces, failures }: MapState): string {
  return failed === 0 ? '' : `${failed} of ${pieces} pieces failed: ${failures[0]?.reason ?? ''}`
}

function studyProblem({ best, trials }: StudyState): string {
  return best === undefined ? `no trial has succeeded: ${trials.at(-1)?.reason ?? ''}` : ''
}

export function mapOf(client: ApiClient, name: string, warn: Warn): Work<MapState> {
  const calls = client.maps[':map']
  const param = { map: name }
  const now = async () => await answer(calls.$get({ param }))
  const next: Look<MapState>['next'] = async (query) => await answer(calls.wait.$get({ param, query }))
  const stop = async () => void (await answer(calls.stop.$post({ param })))
  const wait = async () => {
    const ended = await lookUntil({ now, next }, hasEnded)
    warn(ended.warnings)
    return completed(ended, mapProblem)
  }
  return { name, state: now, wait, stop }
}

export function studyOf(client: ApiClient, name: string, warn: Warn): Work<StudyState> {
  const calls = client.studies[':study']
  const param = { study: name }
  const now = async () => await answer(calls.$get({ param }))
  const next: Look<StudyState>['next'] = async (query) => await answer(calls.wait.$get({ param, query }))
  const stop = async () => void (await answer(calls.stop.$post({ param })))
  const wait = async () => {
    const ended = await lookUntil({ now, next }, hasEnded)
    warn(changeWarnings(await changesOfJobs(client, ended.trials)))
    return completed(ended, studyProblem)
  }
  return { name, state: now, wait, stop }
}

export function serviceOf(client: ApiClient, name: string, warn: Warn): Work<ServiceAddress> {
  const calls = client.services[':service']
  const param = { service: name }
  const now = async () => await answer(calls.$get({ param }))
  const withAddress = async (state: Awaited<ReturnType<typeof now>>): Promise<ServiceAddress> => {
    const { address, key } = await answer(client.services.$get())
    return { ...state, address, key }
  }
  return {
    name,
    state: async () => await withAddress(await now()),
    async wait() {
      const next = async (query: { since: string }) => await answer(calls.wait.$get({ param, query }))
      const state = await lookUntil({ now, next }, isSettled)
      warn(changeWarnings(await changesOfJobs(client, state.replicas)))
      const { takenBack, note } = state
      if (state.state === 'failed' || takenBack !== undefined)
        throw new SwarmError('WorkError', 'ERR_NOT_READY', `${name} is not running: ${takenBack ?? note}`)
      return await withAddress(state)
    },
    stop: async () => void (await answer(calls.$delete({ param })))
  }
}
