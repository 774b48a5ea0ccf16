/** Connects a job's model hub, a read-only Hugging Face endpoint that the node serves, to its lease. */
import { EndCause } from '../../../../protocol/messages/messages.ts'
import { HttpSource } from '../../../files/blob/http-source.ts'
import { MESH_JOB_API_PORT } from '../../../files/job-api/mesh-agent.ts'
import { JobHub } from '../../../files/job-hub/job-hub.ts'
import { HUB_NOTE } from '../../../files/transfer/log-notes.ts'
import type { LeaseContext } from './context.ts'
import type { LeaseParts, LeaseWorkOptions } from './parts.ts'

const RETRY_WINDOW_MS = 60_000

/** Adds the hub to the job API. Its downloads and connections end with the lease's programs. */
export function addHub(
  context: LeaseContext & Pick<LeaseWorkOptions, 'bulk' | 'models' | 'client' | 'privileged' | 'traffic'>,
  { jobApi, data, network, program, reports }: Pick<LeaseParts, 'jobApi' | 'data' | 'network' | 'program' | 'reports'>
): JobHub | undefined {
  const { self, name, requester, job, attempt, bulk, models, client, privileged, ended: signal } = context
  if (bulk === undefined || data === undefined) return undefined
  let members: HttpSource[] | undefined
  const sourceOf = ({ peer, address }: { peer: string; address: string }): HttpSource =>
    new HttpSource({
      id: peer,
      connect: async () => await privileged.connect(name, MESH_JOB_API_PORT, address),
      headers: () => jobApi.headers
    })
  signal.addEventListener('abort', () => {
    for (const member of members ?? []) member.close()
  })
  const hub = new JobHub({
    signal,
    patienceMs: RETRY_WINDOW_MS,
    client: models?.providerHub,
    cache: bulk.cache,
    hubCache: bulk.hubCache,
    requester,
    sets: () => data.sets,
    members: () =>
      (members ??= network.members
        .filter(({ peer }) => peer !== self && !context.info()?.absent?.includes(peer))
        .map(sourceOf)),
    askRequester: async (question) => await client.askHub(requester, { kind: 'hub', job, attempt, question }, signal),
    trafficLeftBytes: () => context.traffic?.leftBytes ?? Infinity,
    onUse: (manifest) => reports.emit('hub:file', { manifest, isCached: bulk.cache.has(manifest) }),
    onNote: async (text) => await program.say(`${HUB_NOTE}${text}`),
    onFailed: (error) => reports.fail(EndCause.dataFailed, error)
  })
  jobApi.own.add(hub)
  data.hubFiles = hub.large
  return hub
}
