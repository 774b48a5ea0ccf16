/** State shared by the tools of `swarm mcp`: the node connection and the agents' budget. */
import { join } from 'node:path'
import { until } from '../../machine/privileged/host/wait.ts'
import type { ApiClient } from '../http/client.ts'
import { ensureNode } from '../connection/background.ts'
import type { Invocation } from '../command/command.ts'
import { findNode, type NodeLocation } from '../connection/connect.ts'
import { ServicePlaces } from '../remote/services/places.ts'
import { costsOf } from './costs.ts'
import { ResponsePager } from './long-answers.ts'
import { Spending } from './spending.ts'
import type { Currency } from '../../../protocol/messages/payment.ts'

export interface Session {
  invocation: Invocation<object>
  /** The node's data directory, API socket and configuration. */
  place: NodeLocation
  /** Returns a client, and first starts a requester-only node if none is running. */
  client: () => Promise<ApiClient>
  spending: Spending
  /** Paginates long tool responses. */
  answers: ResponsePager
}

export async function openSession(
  invocation: Invocation<object>,
  limitMicro: number,
  currency?: Currency
): Promise<Session> {
  const place = await findNode(invocation.flags, invocation.env)
  let starting: Promise<ApiClient> | undefined
  const client = async (): Promise<ApiClient> => {
    // Concurrent tool calls share one node startup.
    starting ??= ensureNode(place, invocation).finally(() => (starting = undefined))
    return await starting
  }
  const spending = new Spending({
    file: join(place.dataDir, 'agents.json'),
    limitMicro,
    currency,
    costOf: costsOf(client)
  })
  return { invocation, place, client, spending, answers: new ResponsePager() }
}

export async function openPlaces({ invocation, place, client }: Session): Promise<ServicePlaces> {
  return await ServicePlaces.open({ invocation, node: place, client: await client() })
}

/** Polls `isDone` until it returns true, `forMs` has passed, or the agent cancels the call. */
export async function pollUntil(forMs: number, signal: AbortSignal, isDone: () => Promise<boolean>): Promise<void> {
  await until(async () => signal.aborted || (await isDone()), forMs, POLL_MS)
}

const POLL_MS = 500
