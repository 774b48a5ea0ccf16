/** Routes a request to its service, and meters token usage. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { headersForReplica } from './answer.ts'
import { type Refusal, refuse } from '../../base/api-errors.ts'
import { costOf, isForGuests } from './api-paths.ts'
import type { ServiceMetrics } from '../metrics.ts'
import type { Backend } from './backend.ts'
import { forward } from './forward.ts'
import type { Guest } from '../guest.ts'
import { lacksUsage, Meter, withUsage } from './meter.ts'
import { lazyDigests } from './prefixes.ts'
import { invalidJsonError, promptOf, parseInferenceBody, textLengthOf, withModel } from './question.ts'
import { findTarget, type Served } from './target.ts'

/** An authorized request. */
export interface AuthorizedRequest {
  req: IncomingMessage
  body: Buffer
  res: ServerResponse
  /** The caller's API key, if the caller is not the owner of the services. Undefined for the owner's requests. */
  guest: Guest | undefined
  /** The services that the caller may use now. */
  services: () => readonly Served[]
  metrics: ServiceMetrics
  /** Aborts when the client disconnects, or with a `Refusal` to send to the client. */
  signal: AbortSignal
}

export const NOT_FOR_GUESTS: Refusal = {
  status: 403,
  code: 'not_allowed',
  message: 'this path is only for the owner of the services'
}

/** Resolves when the response is complete or aborted. */
export async function routeServiceRequest({
  req,
  body,
  res,
  guest,
  services,
  metrics,
  signal
}: AuthorizedRequest): Promise<void> {
  const { method = 'GET', url = '/' } = req
  const parsedBody = parseInferenceBody(req, body)
  // Only `/v1/` paths require valid JSON, since a custom server may accept other bodies.
  const bodyError = parsedBody === undefined && url.startsWith('/v1/') ? invalidJsonError(req, body) : undefined
  if (bodyError !== undefined) return refuse(res, bodyError)
  let target = findTarget(url, parsedBody, services())
  if ('status' in target && target.status === 404) {
    await Promise.all(services().map(async (each) => await each.refreshModels?.()))
    target = findTarget(url, parsedBody, services())
  }
  if ('status' in target) return refuse(res, guest === undefined ? target : refusalForGuest(target, guest))
  const { served, path, isNamed } = target
  const { name, models } = served
  // A server that lists no models is a custom one, so the meaning of its paths is unknown.
  const hasApi = models.length > 0
  if (guest !== undefined && hasApi && !isForGuests(method, path)) return refuse(res, NOT_FOR_GUESTS)
  const isUsageInjected = guest !== undefined && lacksUsage(path, parsedBody)
  const upstreamBody = isUsageInjected ? withUsage(body) : body
  const bodyFor = ({ models: replicaModels }: Backend): Buffer => {
    const [firstModel] = replicaModels
    // `isNamed` means that the request uses the service's name as its model, which the replica may not recognize.
    const keepsModelName = !isNamed || firstModel === undefined || replicaModels.includes(name)
    return keepsModelName ? upstreamBody : withModel(req, upstreamBody, firstModel)
  }
  const cost = hasApi || guest !== undefined ? costOf(method, path) : 'none'
  const meter = cost === 'none' ? undefined : new Meter(textLengthOf(req, body), isUsageInjected, cost === 'both')
  const model =
    parsedBody?.model !== undefined && models.includes(parsedBody.model) ? parsedBody.model : (models[0] ?? name)
  const key = guest?.record.name ?? ''
  const requestMetrics = metrics.begin(name, model, key)
  const headers = headersForReplica(req.headers, guest !== undefined)
  const digests = lazyDigests(() => promptOf(parsedBody))
  let isWithheld = false
  const request = {
    onWithheld: () => void (isWithheld = true),
    method,
    path,
    headers,
    signal,
    bodyFor,
    digests,
    prefix: `/${name}`,
    key,
    meter,
    metrics: requestMetrics
  }
  const isComplete = await forward(served, request, res)
  const isRefused = res.statusCode >= 400
  const tokens = (isRefused && !isWithheld ? undefined : meter?.tokens) ?? { prompt: 0, completion: 0 }
  guest?.count(tokens)
  requestMetrics.end(isComplete && !isRefused ? 'stop' : signal.aborted ? 'abort' : 'error', tokens)
}

/** A guest gets the same error for a forbidden service as for one that does not exist. */
function refusalForGuest(refusal: Refusal, { record }: Guest): Refusal {
  if (refusal.status !== 404 || record.services.length === 0) return refusal
  const message = `this API key is only for ${record.services.join(', ')}`
  return { status: 403, code: 'model_not_allowed', message }
}
