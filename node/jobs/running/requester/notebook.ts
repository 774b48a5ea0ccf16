/** Connects a requester to the JupyterLab of its job (`swarm notebook`, `node/python/swarm/_notebook.py`). */
import type { Duplex } from 'node:stream'
import { decodeFields } from '../../../lease/work/private-fields.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { type DashboardTunnel, JobPhase, type JobView } from '../../job.ts'
import type { JobFiles } from '../../../files/transfer/job-files.ts'
import { explainRefusal, type JobPorts } from './ports.ts'

export const NOTEBOOK_PORT = 8888
/** The environment variable that holds JupyterLab's token. It is deleted when the job ends. */
export const NOTEBOOK_TOKEN = 'SWARM_NOTEBOOK_TOKEN'

/** How long to wait for JupyterLab to listen. It takes 5 s, and much longer on a busy machine. */
const START_TIMEOUT_MS = 180_000
const START_WITH_SETUP_TIMEOUT_MS = 3_600_000

/**
 * The node adds the token to each request, so it never appears in a browser or URL.
 * @throws NodeError jobNotRunning, noPort
 */
export async function openNotebook(
  { job, name, phase }: Pick<JobView, 'job' | 'name' | 'phase'>,
  ports: Pick<JobPorts, 'open'>,
  files: Pick<JobFiles, 'env'>
): Promise<DashboardTunnel> {
  if (phase === JobPhase.ended) throw new NodeError(NodeErrorCode.jobNotRunning, `the notebook ${job} has ended`)
  const { [NOTEBOOK_TOKEN]: token, ...env } = await files.env(job).catch((): Record<string, string> => ({}))
  if (token === undefined)
    throw new NodeError(NodeErrorCode.noPort, `job ${job} (${name}) is not a notebook; \`swarm notebook\` starts one`)
  const stop = new AbortController()
  const connect = async (): Promise<Duplex> => await ports.open(job, { port: NOTEBOOK_PORT, signal: stop.signal })
  const probe = await retryWhileStarting(
    connect,
    decodeFields(env).setup.script === '' ? START_TIMEOUT_MS : START_WITH_SETUP_TIMEOUT_MS
  )
  probe.destroy()
  return { connect, headers: { authorization: `token ${token}` }, close: async () => stop.abort() }
}

/** Each `connect` call already waits a few seconds, so there is no delay between attempts. */
async function retryWhileStarting(connect: () => Promise<Duplex>, withinMs: number): Promise<Duplex> {
  const endAt = performance.now() + withinMs
  for (;;) {
    try {
      return await connect()
    } catch (error) {
      if (!isRetryable(error) || performance.now() > endAt) throw error
    }
  }
}

/**
 * Whether to retry: JupyterLab is not listening yet, or its provider is unreachable and the job may restart elsewhere.
 */
function isRetryable(error: unknown): boolean {
  if (!(error instanceof NodeError) || error.code !== NodeErrorCode.noPort || error.cause === undefined) return false
  return explainRefusal(error.cause, '') === undefined
}
