/**
 * The API operations that the dashboard may call: only those that its views and buttons need. The API can do more, such
 * as archiving any directory on this machine, and a stolen cookie must not allow that.
 */
import type { ServiceList } from '../../workloads/serving/services.ts'

/** Operation names are as in `http/operations.ts`. */
export const DASHBOARD_OPERATIONS: readonly string[] = [
  'GET /v1/status',
  'GET /v1/peers',
  'GET /v1/queue',
  'GET /v1/machines',
  'DELETE /v1/machines/:peer',
  'GET /v1/provider/usage',
  'GET /v1/provider/history',
  'GET /v1/provider/missed',
  'PATCH /v1/provider',
  'POST /v1/provider/pause',
  'POST /v1/provider/resume',
  'POST /v1/provider/end',
  'POST /v1/drain',
  'GET /v1/deputy/jobs',
  'GET /v1/deputy/services',
  'GET /v1/jobs',
  'GET /v1/jobs/:job',
  'GET /v1/jobs/:job/submission',
  'GET /v1/jobs/:job/road',
  'GET /v1/jobs/:job/reports',
  'GET /v1/jobs/:job/logs',
  'GET /v1/jobs/:job/files',
  'GET /v1/jobs/:job/file',
  'POST /v1/jobs/:job/stop',
  'POST /v1/jobs/:job/again',
  'POST /v1/jobs/:job/again/quote',
  'POST /v1/jobs/:job/extend',
  'POST /v1/jobs/:job/replace',
  'GET /v1/receipts/sum',
  'GET /v1/earnings',
  'GET /v1/limit',
  'PUT /v1/limit',
  'GET /v1/statements',
  'POST /v1/statement/check',
  'POST /v1/statement/mark',
  'POST /v1/jobs/forecast',
  'POST /v1/uploads',
  'PUT /v1/uploads/:upload/file',
  'DELETE /v1/uploads/:upload',
  'POST /v1/uploads/:upload/run',
  'POST /v1/uploads/:upload/finetune',
  'POST /v1/uploads/:upload/finetune/quote',
  'POST /v1/run/model',
  'POST /v1/run/model/quote',
  'POST /v1/notebooks',
  'POST /v1/jobs/:job/notebook',
  'POST /v1/providers/search',
  'GET /v1/providers/quote',
  'GET /v1/audit/names',
  'GET /v1/audit/data/:name',
  'POST /v1/audit/data/:name/forget',
  'GET /v1/maps',
  'POST /v1/maps/:map/stop',
  'POST /v1/maps/:map/resume',
  'POST /v1/steps/:steps/stop',
  'GET /v1/studies',
  'POST /v1/studies/:study/stop',
  'POST /v1/studies/:study/resume',
  'GET /v1/services',
  'GET /v1/services/:service',
  'PATCH /v1/services/:service',
  'DELETE /v1/services/:service',
  'POST /v1/services/:service/chat',
  'GET /v1/network/members',
  'GET /v1/network/usage',
  'GET /v1/privacy',
  'GET /v1/people',
  'POST /v1/people/invitations',
  'DELETE /v1/people/invitations/:who',
  'POST /v1/people/friends',
  'DELETE /v1/people/friends/:who',
  'POST /v1/people/bans',
  'DELETE /v1/people/bans/:who'
]

/** The non-GET operations that phones and other remote machines may call. None of them runs code or grants access. */
const REMOTE_ACTIONS: readonly string[] = [
  'POST /v1/provider/pause',
  'POST /v1/provider/resume',
  'POST /v1/provider/end',
  'POST /v1/drain',
  'POST /v1/providers/search',
  'POST /v1/jobs/:job/stop',
  'POST /v1/studies/:study/stop',
  'POST /v1/maps/:map/stop',
  'POST /v1/steps/:steps/stop',
  'DELETE /v1/services/:service'
]
/** GET operations that remote machines may not call: statements hold others' signed receipts, and a quote sends offers. */
const LOCAL_ONLY_READS: readonly string[] = ['GET /v1/statements', 'GET /v1/providers/quote']

export const REMOTE_DASHBOARD_OPERATIONS: readonly string[] = DASHBOARD_OPERATIONS.filter(
  (name) => REMOTE_ACTIONS.includes(name) || (name.startsWith('GET ') && !LOCAL_ONLY_READS.includes(name))
)

/** Whether the dashboard may call an operation when it is opened on this machine. */
export const mayUse = operationMatcher(DASHBOARD_OPERATIONS)
/** Whether the dashboard may call an operation when it is opened from another machine. */
export const mayUseRemotely = operationMatcher(REMOTE_DASHBOARD_OPERATIONS)

/**
 * Handles an API request from another machine. Removes the endpoint address and the API key from the list of services.
 */
export async function handleRemoteRequest(
  api: (request: Request) => Promise<Response>,
  request: Request
): Promise<Response> {
  const response = await api(request)
  if (!response.ok || !isServiceList(request.method, new URL(request.url).pathname)) return response
  const { services, joined } = (await response.json()) as ServiceList
  return Response.json({ address: '', key: '', services, joined } satisfies ServiceList)
}

const isServiceList = operationMatcher(['GET /v1/services'])

function operationMatcher(operations: readonly string[]): (method: string, path: string) => boolean {
  const patterns = operations.map((name) => new RegExp(`^${name.replace(/:\w+/g, '[^/]+')}$`))
  return (method, path) => patterns.some((pattern) => pattern.test(`${method} ${path}`))
}
