/** Finds the service that a request is for. */
import type { Refusal } from '../../base/api-errors.ts'
import { withSingleSlashes } from '../../../core/text/single-slashes.ts'
import type { Guest } from '../guest.ts'
import type { Backend } from './backend.ts'
import type { Backends } from './forward.ts'
import type { Question } from './meter.ts'

/** A service as requests see it. */
export interface Served extends Backends {
  name: string
  /** The models that its replicas name. */
  models: readonly string[]
  /** Whether a user gave it the model of this name. Of other names only its program says so. */
  isGiven: (model: string) => boolean
  /** Another node has let this one use it, and nobody else. */
  isJoined?: boolean
}

export interface Target {
  served: Served
  /** The path for the program. */
  path: string
  /** Whether the model in the request is the name of the service, which its replicas may not know. */
  isNamed?: true
}

/** Those that somebody may use: the owner all, guests only what this node serves itself and their key opens. */
export function servicesFor(guest: Pick<Guest, 'mayUse'> | undefined, services: readonly Served[]): readonly Served[] {
  return guest === undefined
    ? services
    : services.filter(({ name, isJoined }) => isJoined !== true && guest.mayUse(name))
}

/** The first part of the path names the service, or in OpenAI's API the model. */
export function findTarget(url: string, question: Question | undefined, services: readonly Served[]): Target | Refusal {
  const [, first = ''] = url.split(/[/?]/, 2)
  const byPath = services.find(({ name }) => name === first)
  if (byPath !== undefined) {
    const path = url.slice(first.length + 1).replace(/^(?!\/)/, '/')
    return { served: byPath, path, ...(question?.model === byPath.name ? { isNamed: true } : {}) }
  }
  if (first !== 'v1') return unknownService(first, services)
  const { model } = question ?? {}
  const [only, ...others] = services
  if (model === undefined)
    return only !== undefined && others.length === 0 ? { served: only, path: url } : unknownService('', services)
  const byName = services.find(({ name }) => name === model)
  if (byName !== undefined) return { served: byName, path: url, isNamed: true }
  const byModel = serviceWith(model, services)
  if ('status' in byModel) return byModel
  const ready = (): Backend[] => byModel.ready().filter(({ models }) => models.includes(model))
  return { served: { ...byModel, ready }, path: url }
}

/**
 * A program can say any name, and would get the requests for the model of another service. So a name belongs to the service that
 * was given it, and otherwise to the only one that says it.
 */
function serviceWith(model: string, services: readonly Served[]): Served | Refusal {
  const given = services.filter((served) => served.isGiven(model))
  const [found, ...others] = (given.length > 0 ? given : services).filter(({ models }) => models.includes(model))
  if (found === undefined) return unknownService(model, services)
  if (given.length > 0 || others.length === 0) return found
  const names = [found, ...others].map(({ name }) => name).join(', ')
  const message = `several services serve the model ${model}: name the service instead, which is one of ${names}`
  return { status: 400, code: 'model_ambiguous', message }
}

/**
 * The same URL without the slashes that clients add whose base URL ends in one. Those within the paths of programs that do not
 * speak OpenAI's API stay.
 */
export function tidied(url: string): string {
  const end = url.includes('?') ? url.indexOf('?') : url.length
  const path = url
    .slice(0, end)
    .replace(/^\/+/, '/')
    .replace(/^(\/[^/]+)\/+/, '$1/')
  return (/^(?:\/[^/]+)?\/v1\//.test(path) ? withSingleSlashes(path) : path) + url.slice(end)
}

/** The names by which services can be asked for, each once: a service is often called like its model. */
export function namesOf(services: ReadonlyArray<Pick<Served, 'name' | 'models'>>): string[] {
  return [...new Set(services.flatMap(({ name, models }) => [name, ...models]))]
}

export function unknownService(asked: string, services: readonly Served[]): Refusal {
  const names = namesOf(services)
  const known =
    names.length === 0 ? 'no service is running; start one with swarm serve' : `the services are ${names.join(', ')}`
  const message = asked === '' ? `specify a model: ${known}` : `no service serves the model ${asked}: ${known}`
  return { status: asked === '' ? 400 : 404, code: asked === '' ? 'model_missing' : 'model_not_found', message }
}
