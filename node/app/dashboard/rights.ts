/**
 * What the page may ask of the API: what it shows and the buttons on it. The API can do more, such as packing any folder of this
 * machine, and whoever gets hold of the cookie must not have that.
 */
import type { ServiceList } from '../../workloads/serving/services.ts'

/** Operations as `http/operations.ts` names them. */
export const DASHBOARD_OPERATIONS: readonly string[] = [
  'GET /v1/status',
  'GET /v1/peers',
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
  'GET /v1/audit/names',
  'GET /v1/audit/data/:name',
  'POST /v1/audit/data/:name/forget',
  'GET /v1/maps',
  'POST /v1/maps/:map/stop',
  'GET /v1/studies',
  'POST /v1/studies/:study/stop',
  'POST /v1/studies/:study/resume',
  'GET /v1/services',
  'GET /v1/services/:service',
  'PATCH /v1/services/:service',
  'DELETE /v1/services/:service',
  'POST /v1/services/:service/chat',
  'GET /v1/privacy',
  'GET /v1/people',
  'POST /v1/people/invitations',
  'POST /v1/people/friends',
  'DELETE /v1/people/friends/:who',
  'POST /v1/people/bans',
  'DELETE /v1/people/bans/:who'
]

/** What phones and other machines may do beside looking. They run nothing, and let nobody in. */
const PHONE_CHANGES: readonly string[] = [
  'POST /v1/provider/pause',
  'POST /v1/provider/resume',
  'POST /v1/provider/end',
  'POST /v1/drain',
  'POST /v1/providers/search',
  'POST /v1/jobs/:job/stop',
  'POST /v1/studies/:study/stop',
  'POST /v1/maps/:map/stop',
  'DELETE /v1/services/:service'
]
/** The answer has other people's signed receipts. */
const SECRET: readonly string[] = ['GET /v1/statements']

export const PHONE_OPERATIONS: readonly string[] = DASHBOARD_OPERATIONS.filter(
  (name) => PHONE_CHANGES.includes(name) || (name.startsWith('GET ') && !SECRET.includes(name))
)

/** Whether the page on this machine may ask for something. */
export const mayUse = checkOf(DASHBOARD_OPERATIONS)
/** The same for other machines. */
export const mayLook = checkOf(PHONE_OPERATIONS)

/** Answers phones. Of the list of services they get nothing with which a program could use one. */
export async function answerPhone(api: (request: Request) => Promise<Response>, request: Request): Promise<Response> {
  const response = await api(request)
  if (!response.ok || !isServiceList(request.method, new URL(request.url).pathname)) return response
  const { services, joined } = (await response.json()) as ServiceList
  return Response.json({ address: '', key: '', services, joined } satisfies ServiceList)
}

const isServiceList = checkOf(['GET /v1/services'])

function checkOf(operations: readonly string[]): (method: string, path: string) => boolean {
  const patterns = operations.map((name) => new RegExp(`^${name.replace(/:\w+/g, '[^/]+')}$`))
  return (method, path) => patterns.some((pattern) => pattern.test(`${method} ${path}`))
}
