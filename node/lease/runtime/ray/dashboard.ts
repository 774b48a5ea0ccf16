/** Connects to Ray's dashboard on a running head. The first connection starts it (see `_swarm_ray/dashboard.py`). */
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import type { Privileged } from '../../../machine/privileged/verbs.ts'
import type { JobName } from '../../../machine/privileged/names.ts'
import { RayError, RayErrorCode } from '../errors.ts'
import { RayPort } from './ports.ts'

/** What `openDashboard` needs. */
export interface DashboardOptions {
  privileged: Privileged
  name: JobName
  token: string
  /** The response timeout. A start takes about 2 s on idle cores. */
  timeoutMs?: number
}

/** Longer than the timeout in `_swarm_ray/dashboard.py`, whose response names the cause. */
const TIMEOUT_MS = 200_000
/**
 * The maximum response length. The response is a version, or the last log lines of a dashboard that failed to start.
 */
const MAX_CHARACTERS = 4096

/**
 * Resolves once the dashboard responds.
 * @throws RayError dashboardFailed
 */
export async function openDashboard(options: DashboardOptions): Promise<void> {
  try {
    const { status, text } = await requestVersion(options)
    if (status !== 200) throw new Error(text)
  } catch (error) {
    throw new RayError(RayErrorCode.dashboardFailed, `no dashboard: ${(error as Error).message}`)
  }
}

async function requestVersion(options: DashboardOptions): Promise<{ status: number; text: string }> {
  const { privileged, name, token, timeoutMs = TIMEOUT_MS } = options
  const socket = await privileged.connect(name, RayPort.dashboard)
  const headers = { authorization: `Bearer ${token}`, connection: 'close' }
  const httpRequest = request({ path: '/api/version', headers, createConnection: () => socket })
  httpRequest.setTimeout(timeoutMs, () =>
    httpRequest.destroy(new Error(`it did not answer within ${timeoutMs / 1000} s`))
  )
  // Later errors surface when the response is read.
  httpRequest.on('error', () => {})
  const [response] = (await once(httpRequest.end(), 'response')) as [IncomingMessage]
  let text = ''
  for await (const part of response.setEncoding('utf8')) text = `${text}${part}`.slice(0, MAX_CHARACTERS)
  return { status: response.statusCode ?? 0, text }
}
