/** Manages the open web UIs of this node's jobs (Ray dashboards or notebooks), with one loopback listener each. */
import type { JobId } from '../../../protocol/messages/messages.ts'
import type { DashboardTunnel } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { DASHBOARD_PAGE, type DashboardListener, listenForDashboard, type PageKind } from './dashboard-listener.ts'

/** Two forms of the same login URL. */
export interface PageAddress {
  /** With the host 127.0.0.1, for programs. */
  url: string
  /**
   * With the host `JOB.localhost`, for browsers. Cookies and service workers are scoped by host name, so at 127.0.0.1
   * an untrusted job's UI would share them with the user's other local programs.
   */
  page: string
}

/** Opens and closes dashboards. A dashboard closes by itself when its job ends. */
export interface Dashboards {
  /** Returns a new single-use login URL on each call, and the address and bearer token for API clients. */
  open: (job: JobId) => Promise<PageAddress & { address: string; token: string }>
  close: (job: JobId) => Promise<void>
  closeAll: () => Promise<void>
}

export function createDashboards(
  node: Pick<SwarmNode, 'wait' | 'dashboard'>,
  connect: (job: JobId) => Promise<DashboardTunnel> = async (job) => await node.dashboard(job),
  kind: PageKind = DASHBOARD_PAGE
): Dashboards {
  const listeners = new Map<JobId, Promise<DashboardListener>>()
  const close = async (job: JobId): Promise<void> => {
    const listener = listeners.get(job)
    listeners.delete(job)
    await (await listener)?.close()
  }
  const start = async (job: JobId): Promise<DashboardListener> => {
    const listener = await listenForDashboard(await connect(job), kind)
    const end = (): void => void close(job).catch(() => {})
    node.wait(job, { until: 'ended', signal: listener.closed }).then(end, end)
    return listener
  }
  return {
    async open(job) {
      const listener = listeners.get(job) ?? start(job)
      listeners.set(job, listener)
      try {
        const { newUrl, token } = await listener
        const url = newUrl()
        return { url, page: url.replace('127.0.0.1', `${job}.localhost`), address: new URL(url).origin, token }
      } catch (error) {
        listeners.delete(job)
        throw error
      }
    },
    close,
    async closeAll() {
      await Promise.all([...listeners.keys()].map(close))
    }
  }
}
