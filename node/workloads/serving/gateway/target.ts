/** Finds the service that a request is for. */
import { ownValue } from '../../../../protocol/own-value.ts'
import type { ContextLengths } from '../../base/replicas/model-list.ts'
import type { Refusal } from '../../base/api-errors.ts'
import { withSingleSlashes } from '../../../core/text/single-slashes.ts'
import type { Guest } from '../guest.ts'
import type { Backend } from './backend.ts'
import type { Backends } from './forward.ts'
import type { InferenceBody } from './meter.ts'

/** A service as the gateway sees it. */
export interface Served extends Backends {
  name: string
  /** The models that its replicas report. */
  models: readonly string[]
  contextLengths: () => ContextLengths
  /** Whether the user configured this model for the service. Other names are only claimed by its server. */
  isGiven: (model: string) => boolean
  /** Whether it belongs to another node. Only this node was invited, so guests may not use it. */
  isJoined?: boolean
  /** Whether it should have a ready replica, but has none, as while its model loads. */
  lacksReplicas?: boolean
  /** Set if `models` is a cached list of another node. */
  refreshModels?: () => Promise<void>
}

/** In the response to `/v1/models`: the services that lack replicas, so that a guest's node stays with their standby. */
export const NOT_READY_HEADER = 'swarm-not-ready'

export interface Target {
  served: Served
  /** The path to request from the replica. */
  path: string
  /** Whether the request uses the service's name as its model, which the replicas may not recognize. */
  isNamed?: true
}

/**
 * The services that a caller may use. The owner may use all, and gets the first of a name. A guest (a caller with their own API key) may use only
 * this node's own services that their key allows.
 */
export function servicesFor(guest: Pick<Guest, 'mayUse'> | undefined, services: readonly Served[]): readonly Served[] {
  return guest === undefined
    ? services.filter((served) => served === services.find(({ name }) => name === served.name))
    : services.filter(({ name, isJoined }) => isJoined !== true && guest.mayUse(name))
}

/** The first path segment selects the service. For `/v1` paths, the request's model does. */
export function findTarget(
  url: string,
  body: InferenceBody | undefined,
  services: readonly Served[]
): Target | Refusal {
  const [, firstSegment = ''] = url.split(/[/?]/, 2)
  const byPath = services.find(({ name }) => name === firstSegment)
  if (byPath !== undefined) {
    const path = url.slice(firstSegment.length + 1).replace(/^(?!\/)/, '/')
    return { served: byPath, path, ...(body?.model === byPath.name ? { isNamed: true } : {}) }
  }
  if (firstSegment !== 'v1') return unknownService(firstSegment, services)
  const { model } = body ?? {}
  const [firstService, ...others] = services
  if (model === undefined)
    return firstService !== undefined && others.length === 0
      ? { served: firstService, path: url }
      : unknownService('', services)
  const byName = services.find(({ name }) => name === model)
  if (byName !== undefined) return { served: byName, path: url, isNamed: true }
  const byModel = findByModel(model, services)
  if ('status' in byModel) return byModel
  const ready = (): Backend[] => byModel.ready().filter(({ models }) => models.includes(model))
  return { served: { ...byModel, ready }, path: url }
}

/**
 * A server can claim any model name, and could capture another service's requests. So a name resolves to the service
 * that was configured with it, or else to the only service that claims it.
 */
function findByModel(model: string, services: readonly Served[]): Served | Refusal {
  const configured = services.filter((served) => served.isGiven(model))
  const [found, ...others] = (configured.length > 0 ? configured : services).filter(({ models }) =>
    models.includes(model)
  )
  if (found === undefined) return unknownService(model, services)
  if (configured.length > 0 || others.length === 0) return found
  const names = [found, ...others].map(({ name }) => name).join(', ')
  const message = `several services serve the model ${model}: name the service instead, which is one of ${names}`
  return { status: 400, code: 'model_ambiguous', message }
}

/**
 * Removes the duplicate slashes sent by clients whose base URL ends in a slash. Those inside the path of a server that
 * is not OpenAI-compatible are kept.
 */
export function normalizeUrl(url: string): string {
  if (!url.includes('//')) return url
  const end = url.includes('?') ? url.indexOf('?') : url.length
  const path = url
    .slice(0, end)
    .replace(/^\/+/, '/')
    .replace(/^(\/[^/]+)\/+/, '$1/')
  return (/^(?:\/[^/]+)?\/v1\//.test(path) ? withSingleSlashes(path) : path) + url.slice(end)
}

/** All service and model names, deduplicated because a service is often named after its model. */
export function namesOf(services: ReadonlyArray<Pick<Served, 'name' | 'models'>>): string[] {
  return [...new Set(services.flatMap(({ name, models }) => [name, ...models]))]
}

/** The context length that a request for this service or model gets, if it is known. */
export function contextLengthOf(model: string, services: readonly Served[]): number | undefined {
  const served = services.find(({ name }) => name === model) ?? findByModel(model, services)
  return 'status' in served ? undefined : ownValue(served.contextLengths(), model)
}

export function unknownService(requestedName: string, services: readonly Served[]): Refusal {
  const names = namesOf(services)
  const hint =
    names.length === 0 ? 'no service is running; start one with swarm serve' : `the services are ${names.join(', ')}`
  const message =
    requestedName === '' ? `specify a model: ${hint}` : `no service serves the model ${requestedName}: ${hint}`
  return {
    status: requestedName === '' ? 400 : 404,
    code: requestedName === '' ? 'model_missing' : 'model_not_found',
    message
  }
}
