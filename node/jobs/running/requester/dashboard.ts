/** Connects a requester to its job's Ray dashboard, through the member that runs Ray's head. */
import type { DashboardTunnel, JobView } from '../../job.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import type { TransferClient } from '../../../files/transfer/client.ts'

/** Starts the dashboard if needed, which takes about 2 s. Throws ERR_JOB_NOT_RUNNING, ERR_NO_DASHBOARD. */
export async function openDashboard(
  { job, phase, attempt, members }: JobView,
  client: TransferClient
): Promise<DashboardTunnel> {
  const head = members.find(({ roles }) => roles.includes('head'))
  if (phase !== 'running' || head === undefined) {
    const message = `job ${job} is not running (it is ${phase}): it has a dashboard only while it runs`
    throw new NodeError(NodeErrorCode.jobNotRunning, message)
  }
  const stop = new AbortController()
  const connect = async () => await client.dashboard(head.peer, job, attempt, stop.signal)
  const first = await connect().catch((cause: unknown) => {
    const message = `the dashboard of ${job} did not start on ${head.name}: ${(cause as Error).message}`
    throw new NodeError(NodeErrorCode.noDashboard, message, { cause })
  })
  first.socket.destroy()
  return { connect: async () => (await connect()).socket, headers: first.headers, close: async () => stop.abort() }
}
