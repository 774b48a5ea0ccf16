/**
 * The requests that this node answers for other nodes: one row for each key. They are not subject to the check of the
 * peer's release, so that an outdated machine can still be listed, told of a revocation, or refunded.
 */
import * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { REPORT_KEY, type Reporter } from '../machines/reporter.ts'
import { type ConnectionHandler, type Responder, respondTo } from '../peer-requests/request.ts'
import { MEMBER_NAME_KEY, type MemberNames } from '../people/member-names.ts'
import type { People } from '../people/people.ts'
import { MAX_REPORT_CHARS, POOL_PROMPT_KEY, POOL_REPORT_KEY, ReportSchema } from '../pool/messages.ts'
import { isNeeded, NEEDED_KEY, NeededRequestSchema } from '../pool/needed.ts'
import type { PoolPeer } from '../pool/open.ts'
import { PROJECT_KEY, ProjectRequestSchema } from '../projects/request.ts'
import type { NodeParts } from '../running/parts.ts'
import { CHECK_IN_KEY, CHECK_IN_PROMPT_KEY, CheckInSchema, MAX_CHECK_IN_CHARS } from '../tokens/check-in.ts'
import { MAX_PROVIDER_LIST_CHARS, PROVIDER_LIST_KEY, ProviderListSchema } from '../tokens/provider-list.ts'
import { USAGE_KEY, type UsageReporter } from '../usage/reporter.ts'
import { PeriodSchema } from '../usage/schema.ts'
import { REFUND_KEY, RefundRequestSchema } from '../wallet/refund-request.ts'

type Components = 'tokens' | 'ownerLink' | 'projects' | 'peerServices' | 'people' | 'invited'

export interface PeerServiceParts
  extends Pick<NodeParts, Components | 'self' | 'clock' | 'interpreter' | 'membership' | 'managed' | 'wallet'> {
  isPrivate: boolean
  isOwnOrFriend: (peer: PeerId) => boolean
  peopleStore: Pick<People, 'friendly' | 'setProviders'>
  members: MemberNames
  reporter: Reporter
  usageReporter: UsageReporter
  poolRole: PoolPeer | undefined
}

/** Returns the handler for a caller. @throws TransferError `refused` */
type Row = (from: PeerId) => ConnectionHandler

const Prompt = z.object({})
/** For a request that proves its sender's right itself, or that concerns only its sender. */
const anyone = (): boolean => true

/** Returns the function that routes a peer's `service` request. It rejects with `refused` if the peer may not call. */
export function routePeerRequests(parts: PeerServiceParts): (key: string, from: PeerId) => Promise<ConnectionHandler> {
  const { peerServices, people, invited } = parts
  const rows = new Map(Object.entries(tableOf(parts)))
  // Any other key belongs to a higher layer, or is the secret of an invitation from a friend or to a service.
  return async (key, from) =>
    rows.get(key)?.(from) ??
    peerServices.admit(key, from) ??
    people.admit(key, from) ??
    (await invited.admit(key, from))
}

function tableOf(parts: PeerServiceParts): Record<string, Row> {
  const { self, clock, interpreter, managed, tokens, ownerLink, poolRole, wallet, projects, members, reporter } = parts
  return {
    [CHECK_IN_KEY]: row({
      schema: CheckInSchema,
      maxChars: MAX_CHECK_IN_CHARS,
      mayCall: anyone,
      respond: (checkIn, from) => tokens.handleCheckIn(checkIn, from)
    }),
    [CHECK_IN_PROMPT_KEY]: row({
      schema: Prompt,
      mayCall: (from) => from === parts.membership?.owner,
      // An owner who has revoked the token disconnects this machine after the response.
      async respond() {
        await ownerLink.checkInNow()
        return {}
      }
    }),
    [PROVIDER_LIST_KEY]: row({
      schema: ProviderListSchema,
      maxChars: MAX_PROVIDER_LIST_CHARS,
      mayCall: (from) => parts.peopleStore.friendly.includes(from),
      respond({ peers }, from) {
        parts.peopleStore.setProviders(from, peers)
        return {}
      }
    }),
    [POOL_REPORT_KEY]: row({
      schema: ReportSchema,
      maxChars: MAX_REPORT_CHARS,
      mayCall: () => poolRole?.handleReport !== undefined,
      respond: async (report, from) => (await poolRole?.handleReport?.(report, from)) ?? {}
    }),
    [POOL_PROMPT_KEY]: row({
      schema: Prompt,
      mayCall: (from) => from === poolRole?.about.poolOf,
      respond() {
        poolRole?.reportSoon?.()
        return {}
      }
    }),
    [NEEDED_KEY]: row({
      schema: NeededRequestSchema,
      mayCall: anyone,
      respond: ({ job, attempt }, from) => ({
        isNeeded: isNeeded(interpreter.state.requester.jobs[job], attempt, from, clock.wallMs())
      })
    }),
    [REFUND_KEY]: row({
      schema: RefundRequestSchema,
      // A channel's ID is derived from both peer IDs, so a peer can refer only to its own channels.
      mayCall: anyone,
      respond: async (channel, from) => ({
        status: await wallet.refund({ ...channel, requester: from, provider: self })
      })
    }),
    [PROJECT_KEY]: row({
      schema: ProjectRequestSchema,
      mayCall: anyone,
      respond: (request, from) => projects.handleRequest(request, from)
    }),
    [MEMBER_NAME_KEY]: row({
      mayCall: (from) => parts.isPrivate && (!managed.isNonMember(from) || parts.isOwnOrFriend(from)),
      respond: () => members.ownNames()
    }),
    [REPORT_KEY]: row({
      mayCall: (from) => reporter.isAuthorized(from),
      respond: async (_, from) => await reporter.reportFor(from)
    }),
    [USAGE_KEY]: row({
      schema: PeriodSchema,
      mayCall: (from) => parts.usageReporter.isAuthorized(from),
      respond: async (period, from) => await parts.usageReporter.reportFor(from, period)
    })
  }
}

/** A row without `maxChars` has the default limit of `readOneLine`. */
function row<Request>(service: Responder<Request> & { mayCall: (from: PeerId) => boolean }): Row {
  return (from) => {
    if (service.mayCall(from)) return respondTo(from, service)
    throw new TransferError(TransferErrorCode.refused, 'this request is not allowed')
  }
}
