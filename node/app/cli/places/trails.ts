/** Joins a dataset's audit trail on this node with the deputy's, and with the copies on the deputy's host. */
import * as z from 'zod'
import { workAt } from '../../deputy/work.ts'
import { DataErrorCode } from '../../../files/data/errors.ts'
import { type DatasetTrailJson, DatasetTrailSchema } from '../../../jobs/audit/schema.ts'
import type { DeputyMark } from '../../format/place.ts'
import { plain, shellWord } from '../../format/text.ts'
import { NodeAnswerError, responseJson } from '../../http/client.ts'
import { type HostCopy, HostCopySchema } from '../../remote/dataset-uploads.ts'
import { withArgument } from '../../remote/wire.ts'
import type { DeputyWork } from '../../remote/deputy-work.ts'

type ProviderHolder = DatasetTrailJson['holders'][number]

/** The role `host` is that of the deputy's host, whose row has no job. */
export type Holder = Omit<ProviderHolder, 'role'> & DeputyMark & { role: ProviderHolder['role'] | 'host' }

export interface Trail extends Omit<DatasetTrailJson, 'holders'> {
  holders: Holder[]
  /** Set if the user has a deputy. `problem` says why its holders are missing. `deletedAt` is set if some are lost for good. */
  deputy?: { host: string; problem?: string; deletedAt?: number }
}

/** A trail, or the error of a node that does not know the name. */
export type OwnTrail = DatasetTrailJson | NodeAnswerError

export function orUnknownName(error: unknown): NodeAnswerError {
  if (error instanceof NodeAnswerError && error.code === DataErrorCode.unknown) return error
  throw error
}

/**
 * @param isForgetting asks the deputy's providers and its host to delete the dataset
 * @throws NodeAnswerError if the name is known nowhere
 */
export async function withDeputyTrail(
  deputy: DeputyWork,
  name: string,
  own: OwnTrail,
  isForgetting: boolean
): Promise<Trail> {
  const { holders, problem } = await askHolders(deputy, name, isForgetting)
  const isUnknown = own instanceof NodeAnswerError
  const { host, deletedAt } = deputy.view
  if (isUnknown && holders === undefined && problem === undefined && deletedAt === undefined) throw own
  const trail = isUnknown ? { name, sinceAt: deputy.view.since, holders: [] } : own
  return {
    ...trail,
    holders: [...trail.holders, ...(holders ?? [])].sort((a, b) => a.fromAt - b.fromAt),
    deputy: {
      host: host.name,
      ...(problem !== undefined && { problem }),
      ...(deletedAt !== undefined && { deletedAt })
    }
  }
}

/** Gives neither holders nor a problem if the deputy does not know the name. */
async function askHolders(
  deputy: DeputyWork,
  name: string,
  isForgetting: boolean
): Promise<{ holders?: Holder[]; problem?: string }> {
  if (deputy.isReportCurrent && deputy.view.report === undefined) return {}
  if (!deputy.isReachable) return { problem: deputy.problem }
  const method = isForgetting ? 'POST' : 'GET'
  const path = `/v1/audit/data/${encodeURIComponent(name)}${isForgetting ? '/forget' : ''}`
  try {
    const response = await deputy.call(method, path).catch(orUnknownName)
    const providers = response instanceof NodeAnswerError ? undefined : DatasetTrailSchema.parse(response).holders
    const copies = z.array(HostCopySchema).parse(await deputy.call(method, withArgument('/copies', name)))
    if (providers === undefined && copies.length === 0) return {}
    const relation = await hostRelation(deputy)
    const hosts = copies.map((copy) => ({ ...hostHolder(deputy, copy), ...relation }))
    return { holders: [...hosts, ...(providers ?? [])].map((holder) => deputy.listed(holder)) }
  } catch (error) {
    const why = error instanceof z.ZodError ? 'this release cannot read its response' : (error as Error).message
    return { problem: `your deputy on ${deputy.host} could not be asked (${plain(why)})` }
  }
}

async function hostRelation({ client, view }: DeputyWork): Promise<Pick<Holder, 'relation' | 'isNetworkMember'>> {
  const { machines } = await responseJson(client.machines.$get())
  const { relation = 'unknown' } = machines.find(({ peer }) => peer === view.host.peer) ?? {}
  if (relation === 'member') return { relation: 'stranger', isNetworkMember: true }
  return { relation: relation === 'self' ? 'mine' : relation }
}

function hostHolder({ view }: DeputyWork, copy: HostCopy): Holder {
  const { fromAt, goneAt, isDeletionRequested, owners } = copy
  const deletion = goneAt !== undefined ? 'confirmed' : isDeletionRequested ? 'deferred' : 'not-requested'
  return {
    ...view.host,
    region: '',
    relation: 'unknown',
    role: 'host',
    attempts: [],
    fromAt,
    confirmedAt: goneAt,
    job: '',
    jobName: '',
    isFromHistory: false,
    deletion,
    reason: deletion === 'deferred' ? whyDeferred(owners) : '',
    receipts: []
  }
}

function whyDeferred(owners: readonly string[]): string {
  const reasons = [...new Set(owners)]
    .toSorted()
    .flatMap((owner) => workAt(owner) ?? [])
    .map(({ kind, id }) =>
      kind === 'job'
        ? `the job ${id} has not ended`
        : `the ${kind} ${id} needs it until you run: swarm ${kind === 'study' ? 'tune' : kind} remove ${shellWord(id)}`
    )
  return reasons.join('; ') || 'an upload uses its files'
}
