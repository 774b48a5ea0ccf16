/** Serves the API on the node's unix socket. */
import { rm } from 'node:fs/promises'
import { createServer, type Server } from 'node:http'
import { join } from 'node:path'
import { GIVEN_COPY } from '../../core/code/copies.ts'
import { COPY } from '../../core/installation.ts'
import { DEPUTY } from '../../deputies/place.ts'
import { DeputyHost } from '../../deputies/host/deputy-host.ts'
import { OwnDeputy } from '../../deputies/own/own-deputy.ts'
import { Uploads } from '../../files/uploads.ts'
import { openAiRoutes } from '../../workloads/openai/routes.ts'
import type { ConfigRow } from '../../core/config/options.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { Maps } from '../../workloads/maps/maps.ts'
import { Steps } from '../../workloads/pipelines/steps.ts'
import { revokeRemovedKeys } from '../../workloads/serving/removed-keys.ts'
import type { ServicesHost } from '../../workloads/serving/address.ts'
import { Services } from '../../workloads/serving/services.ts'
import { Studies } from '../../workloads/studies/studies.ts'
import { NodeDashboard } from '../dashboard/dashboard.ts'
import { createApiToken, type Guard, removeApiToken } from './api-token.ts'
import { isAttachRequest, serveAttachments } from './attachments.ts'
import type { ApiContext } from './context.ts'
import { NOTEBOOK_PAGE } from './dashboard-listener.ts'
import { createDashboards } from './dashboards.ts'
import { describeError } from '../schema/errors.ts'
import { listenOn } from './socket.ts'
import { WorkloadHold } from './workload-hold.ts'
import { isConfined } from '../../machine/privileged/monitor/confined.ts'

export interface ServeOptions {
  /** Where to listen: `socketPath(dataDir)`, unless configured. */
  socket: string
  version: string
  /** Whether requests also need the API token (see `api-token.ts`). Default: false */
  needsToken?: boolean
  /** Called when a request, such as from `swarm stop`, asks the node to shut down. */
  shutdown: ApiContext['shutdown']
  onFault: (error: unknown) => void
  explain: ApiContext['explain']
  modelHub?: ApiContext['modelHub']
  strict?: ApiContext['strict']
  /** The Python that runs the search algorithms of studies. Default: the first suitable one */
  python?: string | undefined
  /** Shown by `swarm config`. */
  settings?: readonly ConfigRow[]
  /** Web origins that may call services, besides those of this machine. Default: none */
  webOrigins?: readonly string[]
  /** Only a deputy has one. */
  servicesHost?: ServicesHost | undefined
}

export interface ApiServer {
  readonly socket: string
  /**
   * Closes the services while the node is still connected. They resume at its next start.
   * @param freesGpus whether their replicas, and those of the hosted deputies, are stopped
   */
  closeServices: (freesGpus: boolean) => Promise<void>
  /** Aborts open requests and removes the socket. Later calls return the same promise. */
  close: () => Promise<void>
}

/**
 * @throws SocketTakenError if another node is listening on the socket; SocketFolderError if its directory belongs to
 * another user
 */
export async function serveApi(node: SwarmNode, options: ServeOptions): Promise<ApiServer> {
  const { socket, version, shutdown, onFault, python, webOrigins = [], settings = [] } = options
  const dashboards = createDashboards(node)
  const notebooks = createDashboards(node, async (job) => await node.notebook(job), NOTEBOOK_PAGE)
  const { dataDir } = await node.status()
  const workloadOptions = { node, dataDir, maxArchiveBytes: () => node.provider.view().settings.maxArchiveBytes }
  const studies = new Studies({ ...workloadOptions, python })
  const maps = new Maps({ ...workloadOptions, strict: options.strict })
  const steps = new Steps({ ...workloadOptions, maps })
  const services = new Services({ ...workloadOptions, webOrigins, host: options.servicesHost })
  const openAi = openAiRoutes({ node, services, dataDir })
  const page = new NodeDashboard(async (request) => await (await api()).fetch(request))
  const uploads = new Uploads(join(dataDir, 'uploads'))
  const deputy = new OwnDeputy({
    node,
    dataDir,
    onGone: async () => await services.sharing.leavePlace(DEPUTY).catch(onFault)
  })
  const deputyHost = new DeputyHost({ node, onFault })
  // After a restore from a backup, delays loading the workloads until the owner confirms it.
  const hold = new WorkloadHold(dataDir)
  const damaged = async () => [...(await services.damaged()), ...[studies, maps, steps].flatMap((m) => m.damage.all)]
  const pinnedData = async () =>
    (await Promise.all([studies, maps, steps, services].map(async (manager) => await manager.pinnedData()))).flat()
  const parts = { ...options, node, dashboards, notebooks, page, uploads, studies, maps, steps, services, settings }
  // The API is loaded by the first request, so the node starts faster, and uses less memory if it gets no requests.
  let loadingApi: ReturnType<typeof makeApi> | undefined
  const api = async (): ReturnType<typeof makeApi> =>
    await (loadingApi ??= makeApi({ ...parts, deputy, deputyHost, hold, damaged, pinnedData }, version))
  // Normally the node runs from a private copy of its code, which `COPY` or the variable `GIVEN_COPY` names. Without
  // one, load the API now, since the installed files could be replaced before the first request.
  if ((COPY ?? process.env[GIVEN_COPY]) === undefined) await api()
  let guard: Guard | undefined
  const server = createServer({ shouldUpgradeCallback: isAttachRequest }, (req, res) => {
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
        // Node.js never retries a failed import, for example after too many open files, so restart the node.
        void loadingApi?.catch(async () => await shutdown({ restart: true }))
      })
  })
  const closeAttachments = serveAttachments(server, { node, deputy, onFault }, (req) => guard?.(req))
  await listenOn(server, socket, () => {
    if (options.needsToken === true) guard = createApiToken(socket, dataDir)
    else removeApiToken(socket)
  })
  // Resume the workloads that were running when the node last stopped. A study that cannot resume records the reason in
  // its state.
  hold.start(() => {
    for (const manager of [studies, maps, steps]) void manager.open().catch(onFault)
    node.useMaps(maps)
    void services
      .open()
      .catch(onFault)
      .then(async () => await openAi.open())
      .catch(onFault)
    deputy.start()
  })
  deputyHost.start()
  const stopRevoking = revokeRemovedKeys(node, services.sharing, onFault)
  let closing: Promise<void> | undefined
  return {
    socket,
    async closeServices(freesGpus) {
      // Batches and fine-tuning jobs are first, so that they do not take the end of a service for their own failure.
      const closed = Promise.allSettled([openAi.close()]).then(
        async () => await (freesGpus ? services.release() : services.close())
      )
      await Promise.all([closed, freesGpus && deputyHost.releaseReplicas()])
    },
    close: () =>
      (closing ??= close(server, socket, async () => {
        closeAttachments()
        hold.close()
        stopRevoking()
        const closable = [page, deputy, deputyHost, uploads, studies, maps, steps, openAi, services]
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
  // For a confined node, the monitor bound the socket and removes it.
  if (!isConfined()) await rm(socket, { force: true })
  await closeParts()
  server.closeAllConnections()
  await closed
}
