/** `swarm remote-deputy`, the only program in a deputy's sandbox. It runs the node, and serves its host. */
import { mkdir, rm } from 'node:fs/promises'
import { performServerHandshake, type ServerHttp2Stream } from 'node:http2'
import { homedir, tmpdir } from 'node:os'
import { Duplex } from 'node:stream'
import { json } from 'node:stream/consumers'
import { type Config, loadConfig } from '../../core/config/index.ts'
import { setQuota } from '../../core/disk/disk-space.ts'
import { swarmVersion } from '../../core/installation.ts'
import {
  CONNECTION_WINDOW_BYTES,
  CONTROL_OPTIONS,
  ControlPath,
  HOST_VARIABLE,
  type Start,
  type Usage
} from '../../deputies/control.ts'
import { diskUsage } from '../../deputies/disk-usage.ts'
import type { DeputyReport } from '../../deputies/report.ts'
import { Models } from '../../files/models/models.ts'
import type { JobSources } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { encodeJsonLine } from '../../jobs/peer-requests/one-line.ts'
import type { Mandate } from '../../jobs/projects/mandate.ts'
import { setMemoryLimit } from '../../workloads/base/body-limits.ts'
import type { Invocation } from '../command/command.ts'
import { waitForProviders } from '../connection/background.ts'
import { configuredSocket } from '../connection/connect.ts'
import { runDaemon } from '../daemon/daemon.ts'
import { type ApiClient, apiClient } from '../http/client.ts'
import type { ApiServer } from '../http/server.ts'
import { type RetentionHooks, serveSession } from '../remote/host.ts'
import { GatewayProxy } from './gateway-proxy.ts'
import { HostLink } from './host-link.ts'
import { listingOf } from './listing.ts'
import { DeputyLogins } from './logins.ts'
import { Retention } from './retention.ts'
import { checkServers } from './servers.ts'
import { NodeWork, savedJobs, workAt } from './work.ts'

const SWEEP_INTERVAL_MS = 10_000

interface Deputy {
  node: SwarmNode
  config: Config
  api: ApiServer
  client: ApiClient
  socket: string
  root: string
  retention: Retention
  logins: DeputyLogins
  quotaBytes: number
  /** Resolves once the node has had its chance to find providers. */
  joined: Promise<void>
}

/** Resolves with the node's exit code. */
export async function serveDeputy(invocation: Invocation<object>): Promise<number> {
  await rm(tmpdir(), { recursive: true, force: true })
  await mkdir(tmpdir())
  const proxy = new GatewayProxy()
  await proxy.listen()
  const host = new HostLink(proxy)
  const exit = Promise.withResolvers<number>()
  const started = Promise.withResolvers<Deputy>()
  const handle = async (path: string, stream: ServerHttp2Stream): Promise<unknown> => {
    const argument = await json(stream.iterator({ destroyOnReturn: false }))
    if (path === ControlPath.start) {
      const running = runNode(argument as Start, invocation, host, started.resolve)
      // Wait a moment, so that the host gets the reason of a failed start.
      running.then(exit.resolve, (error: unknown) => setTimeout(exit.reject, 500, error))
      return void (await Promise.race([started.promise, running]))
    }
    const deputy = await started.promise
    if (path === ControlPath.mandate) return await deputy.node.mandates.adopt(argument as Mandate)
    if (path === ControlPath.report) return await report(deputy, argument as Usage)
    if (path === ControlPath.logout) return deputy.logins.logOut()
    if (path === ControlPath.release) return await deputy.api.closeServices(true)
    if (path === ControlPath.cancel) return await cancel(deputy)
    throw new Error(`${path} is unknown`)
  }
  const connection = Duplex.from({ readable: process.stdin, writable: process.stdout })
  const session = performServerHandshake(connection, CONTROL_OPTIONS).on('error', () => {})
  session.setLocalWindowSize(CONNECTION_WINDOW_BYTES)
  // Without its host, the node has no network.
  connection.once('end', () => process.kill(process.pid, 'SIGTERM'))
  session.on('stream', (stream: ServerHttp2Stream, headers) => {
    const { ':path': path = '' } = headers
    stream.on('error', () => {})
    if (host.take(stream, headers)) return
    stream.respond()
    if (path === ControlPath.session)
      return void started.promise
        .then(async (deputy) => await openSession(deputy, stream))
        .catch(() => {})
        .finally(() => stream.destroy())
    void handle(path, stream)
      .then(
        (result) => ({ result }),
        (error: Error) => ({ error: error.message })
      )
      .then((response) => stream.end(encodeJsonLine(response)))
  })
  return await exit.promise.finally(() => session.destroy())
}

async function runNode(
  { mandate, quotaBytes }: Start,
  { env, output }: Invocation<object>,
  host: HostLink,
  onReady: (deputy: Deputy) => void
): Promise<number> {
  const loaded = loadConfig({}, { ...env, SWARM_PROJECT_KEY: mandate.key })
  const { config } = loaded
  const socket = configuredSocket(config)
  setMemoryLimit(config.deputyMemoryMib * 2 ** 20)
  return await runDaemon(loaded, {
    socket,
    stderr: output.err,
    deputyHost: env[HOST_VARIABLE],
    servicesHost: host,
    onCreated: async (node) => await node.mandates.adopt(mandate),
    async onReady(node, err, api) {
      host.admitGuestsTo(node.invited)
      const client = apiClient(socket)
      const root = `${config.dataDir}-remote`
      const retention = new Retention({ client, root, quotaBytes, usedBytes: async () => await diskUsage(homedir()) })
      setQuota(async () => quotaBytes - (await diskUsage(homedir())))
      const logins = new DeputyLogins({
        data: node.data,
        dataDir: config.dataDir,
        unfinished: async () => await unfinishedJobs(node, client, config.dataDir),
        models: new Models(config.modelHub, env)
      })
      const sweep = (): void => void logins.sweep().catch((error: Error) => err.line(`logins: ${error.message}`))
      setInterval(sweep, SWEEP_INTERVAL_MS).unref()
      const joined = waitForProviders(client, { config }, err).catch(() => {})
      onReady({ node, config, api, client, socket, root, retention, logins, quotaBytes, joined })
    }
  })
}

async function unfinishedJobs(node: SwarmNode, client: ApiClient, dataDir: string): Promise<JobSources[]> {
  const running = await new NodeWork(client).runningWorkloads()
  const saved = await Promise.all(running.map(async (workload) => await savedJobs(dataDir, workload)))
  return [...saved.flat(), ...(await node.sourcesInUse())]
}

async function openSession(deputy: Deputy, connection: Duplex): Promise<void> {
  const { joined, config, socket, root, retention, logins } = deputy
  await joined
  await using loan = logins.borrow()
  const hooks: RetentionHooks = {
    async admit(admission) {
      await checkServers(admission, config)
      if (admission.footprint !== undefined) await retention.admit(admission.footprint)
    },
    takeLogins: loan.give,
    async jobsAt(path) {
      const workload = workAt(path)
      return workload === undefined ? [] : await savedJobs(config.dataDir, workload)
    },
    markCollected: async (collected) => await retention.markCollected(collected),
    checkRequest: async (...request) => await retention.checkRequest(...request)
  }
  await serveSession(connection, { socket, retention: hooks, greeting: { version: swarmVersion(), root } })
}

async function report(
  { node, client, retention, logins, quotaBytes }: Deputy,
  { usedBytes, keepsUntil }: Usage
): Promise<DeputyReport> {
  // Results that were downloaded make room for those that were not.
  if (usedBytes > quotaBytes) await retention.admit().catch(() => {})
  const at = Date.now()
  const review = await retention.review(keepsUntil)
  // After this report, the host may stop the deputy.
  if (!review.isBusy) await logins.sweep()
  return { at, peer: node.peer, ...review, list: await listingOf(client) }
}

async function cancel({ node, client, joined }: Deputy): Promise<void> {
  await joined
  const work = new NodeWork(client)
  const unfinished = (await work.list()).filter(({ endedAt }) => endedAt === undefined)
  await Promise.allSettled(unfinished.map(async (each) => await work.stop(each)))
  await Promise.allSettled(node.jobs().map(async ({ job }) => await node.wait(job)))
}
