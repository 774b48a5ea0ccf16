/** Serves the API on the node's unix socket. */
import { rm } from 'node:fs/promises'
import { createServer, type Server } from 'node:http'
import { join } from 'node:path'
import { GIVEN_COPY } from '../../core/code/copies.ts'
import { COPY } from '../../core/installation.ts'
import { Uploads } from '../../files/uploads.ts'
import { openAiRoutes } from '../../workloads/openai/routes.ts'
import type { ConfigRow } from '../../core/config/options.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { Maps } from '../../workloads/maps/maps.ts'
import { Steps } from '../../workloads/pipelines/steps.ts'
import { Services } from '../../workloads/serving/services.ts'
import { Studies } from '../../workloads/studies/studies.ts'
import { NodeDashboard } from '../dashboard/dashboard.ts'
import { createApiToken, type Guard, removeApiToken } from './api-token.ts'
import { asksToAttach, serveAttachments } from './attachments.ts'
import type { ApiContext } from './context.ts'
import { NOTEBOOK_PAGE } from './dashboard-listener.ts'
import { createDashboards } from './dashboards.ts'
import { describeError } from '../schema/errors.ts'
import { listenOn } from './socket.ts'
import { WorkloadHold } from './workload-hold.ts'
import { isConfined } from '../../machine/privileged/monitor/confined.ts'

/** What `serveApi` needs besides the node. */
export interface ServeOptions {
  /** Where to listen: `socketPath(dataDir)`, unless configured. */
  socket: string
  version: string
  /** Whether access to the socket is not enough. Default: false */
  needsToken?: boolean
  /** Called when a request (`swarm stop`) wants to end this process. */
  shutdown: ApiContext['shutdown']
  onFault: (error: unknown) => void
  explain: ApiContext['explain']
  modelHub?: ApiContext['modelHub']
  /** Python for the searchers of studies. Default: the first suitable one */
  python?: string | undefined
  /** Shown by `swarm config`. */
  settings?: readonly ConfigRow[]
  /** Whose web pages may use services, besides those of this machine. Default: nobody's */
  webOrigins?: readonly string[]
}

export interface ApiServer {
  readonly socket: string
  /** Ends open requests and removes the socket. Later calls return the same promise. */
  close: () => Promise<void>
}

/** @throws SocketTakenError if a node answers at the socket; SocketFolderError if its folder belongs to another user */
export async function serveApi(node: SwarmNode, options: ServeOptions): Promise<ApiServer> {
  const { socket, version, shutdown, onFault, python, webOrigins = [], settings = [] } = options
  const dashboards = createDashboards(node)
  const notebooks = createDashboards(node, async (job) => await node.notebook(job), NOTEBOOK_PAGE)
  const { dataDir } = await node.status()
  const shared = { node, dataDir, maxArchiveBytes: () => node.provider.view().settings.maxArchiveBytes }
  const studies = new Studies({ ...shared, python })
  const maps = new Maps(shared)
  const steps = new Steps({
    ...shared,
    maps,
    releaseResult: async (...args) => await node.audit.releaseResult(...args)
  })
  const services = new Services({ ...shared, webOrigins })
  const openAi = openAiRoutes({ node, services, dataDir })
  const page = new NodeDashboard(async (request) => await (await api()).fetch(request))
  const uploads = new Uploads(join(dataDir, 'uploads'))
  const hold = new WorkloadHold(dataDir)
  const parts = { ...options, node, dashboards, notebooks, page, uploads, studies, maps, steps, services, settings }
  // The first request loads it. Before that, a node is ready sooner, and one that nobody asks stays smaller.
  let made: ReturnType<typeof makeApi> | undefined
  const api = async (): ReturnType<typeof makeApi> => await (made ??= makeApi({ ...parts, hold }, version))
  // Without a copy of its own, a node's files could be others by then.
  if ((COPY ?? process.env[GIVEN_COPY]) === undefined) await api()
  let guard: Guard | undefined
  const server = createServer({ shouldUpgradeCallback: asksToAttach }, (req, res) => {
    const refusal = guard?.(req)
    if (refusal !== undefined)
      return void res
        .writeHead(refusal.status, { 'content-type': 'application/json', 'www-authenticate': 'Bearer' })
        .end(JSON.stringify(describeError(refusal).body))
    api()
      .then(async ({ listener }) => await listener(req, res))
      .catch((error: unknown) => {
        onFault(error)
        res.destroy()
        // Node does not try again to load a module, for example after there were too many open files.
        void made?.catch(async () => await shutdown({ restart: true }))
      })
  })
  const closeAttachments = serveAttachments(server, { node, onFault }, (req) => guard?.(req))
  await listenOn(server, socket, () => {
    if (options.needsToken === true) guard = createApiToken(socket, dataDir)
    else removeApiToken(socket)
  })
  // Continues what ran when the node last ended. A study that cannot continue keeps the reason in its state.
  hold.start(() => {
    for (const works of [studies, maps, steps]) void works.open().catch(onFault)
    void services
      .open()
      .catch(onFault)
      .then(async () => await openAi.open())
      .catch(onFault)
  })
  let closing: Promise<void> | undefined
  return {
    socket,
    close: () =>
      (closing ??= close(server, socket, async () => {
        closeAttachments()
        hold.close()
        const closable = [page, uploads, studies, maps, steps, openAi, services]
        await Promise.all([...closable.map((part) => part.close()), dashboards.closeAll(), notebooks.closeAll()])
      }))
  }
}

async function makeApi(parts: ApiContext, version: string) {
  const [{ createApi }, { getRequestListener }] = await Promise.all([import('./app.ts'), import('@hono/node-server')])
  const { fetch } = createApi(parts, version)
  return { fetch, listener: getRequestListener(fetch) }
}

async function close(server: Server, socket: string, closeParts: () => Promise<void>): Promise<void> {
  const closed = new Promise((resolve) => server.close(resolve))
  // A monitor removes the socket that it has bound.
  if (!isConfined()) await rm(socket, { force: true })
  await closeParts()
  server.closeAllConnections()
  await closed
}
