/** Brings a request to the service that it is for, and counts what the answer took. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { headersForReplica } from './answer.ts'
import { type Refusal, refuse } from '../../base/api-errors.ts'
import { costOf, isForGuests } from './api-paths.ts'
import type { ServiceMetrics } from '../metrics.ts'
import type { Backend } from './backend.ts'
import { forward } from './forward.ts'
import type { Guest } from '../guest.ts'
import { lacksUsage, Meter, withUsage } from './meter.ts'
import { digestsLater } from './prefixes.ts'
import { faultOf, promptOf, questionOf, textLengthOf, withModel } from './question.ts'
import { findTarget, type Served } from './target.ts'

/** A request with a right to be answered. */
export interface Admitted {
  req: IncomingMessage
  body: Buffer
  res: ServerResponse
  /** Absent if it is of the owner. */
  guest: Guest | undefined
  /** The services that it may use. */
  services: readonly Served[]
  metrics: ServiceMetrics
  /** Aborts when the client has left, or with a refusal for it. */
  signal: AbortSignal
}

export const NOT_FOR_GUESTS: Refusal = {
  status: 403,
  code: 'not_allowed',
  message: 'this path is only for the owner of the services'
}

/** Resolves when the answer is complete or broken off. */
export async function ask({ req, body, res, guest, services, metrics, signal }: Admitted): Promise<void> {
  const { method = 'GET', url = '/' } = req
  const question = questionOf(req, body)
  // Programs of the user's own may read more than JSON.
  const fault = question === undefined && url.startsWith('/v1/') ? faultOf(req, body) : undefined
  if (fault !== undefined) return refuse(res, fault)
  const found = findTarget(url, question, services)
  if ('status' in found) return refuse(res, guest === undefined ? found : forGuest(found, guest))
  const { served, path, isNamed } = found
  const { name, models } = served
  // A program that names no models is one of the user's own, of which nobody here knows what its paths do.
  const hasApi = models.length > 0
  if (guest !== undefined && hasApi && !isForGuests(method, path)) return refuse(res, NOT_FOR_GUESTS)
  const isAdded = guest !== undefined && lacksUsage(path, question)
  const asked = isAdded ? withUsage(body) : body
  const bodyFor = ({ models: known }: Backend): Buffer => {
    const [own] = known
    const isKnown = !isNamed || own === undefined || known.includes(name)
    return isKnown ? asked : withModel(req, asked, own)
  }
  const cost = hasApi || guest !== undefined ? costOf(method, path) : 'none'
  const meter = cost === 'none' ? undefined : new Meter(textLengthOf(req, body), isAdded, cost === 'both')
  const model = question?.model !== undefined && models.includes(question.model) ? question.model : (models[0] ?? name)
  const key = guest?.record.name ?? ''
  const followed = metrics.begin(name, model, key)
  const headers = headersForReplica(req.headers, guest !== undefined)
  const digests = digestsLater(() => promptOf(question))
  const request = { method, path, headers, signal, bodyFor, digests, prefix: `/${name}`, key, meter, metrics: followed }
  const isWhole = await forward(served, request, res)
  const isRefused = res.statusCode >= 400
  const tokens = (isRefused ? undefined : meter?.tokens) ?? { prompt: 0, completion: 0 }
  guest?.count(tokens)
  followed.end(isWhole && !isRefused ? 'stop' : signal.aborted ? 'abort' : 'error', tokens)
}

/** What a guest may not use is as unknown to them as what does not exist. */
function forGuest(refusal: Refusal, { record }: Guest): Refusal {
  if (refusal.status !== 404 || record.services.length === 0) return refusal
  const message = `this API key is only for ${record.services.join(', ')}`
  return { status: 403, code: 'model_not_allowed', message }
}
