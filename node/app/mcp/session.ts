/** State shared by the tools of `swarm mcp`: the node connection and the agents' budget. */
import { join } from 'node:path'
import { until } from '../../machine/privileged/host/wait.ts'
import type { ApiClient } from '../http/client.ts'
import { ensureNode } from '../connection/background.ts'
import type { Invocation } from '../command/command.ts'
import { findNode, type NodePlace } from '../connection/connect.ts'
import { costsOf } from './costs.ts'
import { LongAnswers } from './long-answers.ts'
import { Spending } from './spending.ts'
import type { Currency } from '../../../protocol/messages/payment.ts'

export interface Session {
  invocation: Invocation<unknown>
  place: NodePlace
  /** Starts a requester-only node if none is running. */
  client: () => Promise<ApiClient>
  spending: Spending
  answers: LongAnswers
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
  return { invocation, place, client, spending, answers: new LongAnswers() }
}

/** Polls `look` until it returns true, `forMs` has passed, or the agent cancels the call. */
export async function lookUntil(forMs: number, signal: AbortSignal, look: () => Promise<boolean>): Promise<void> {
  await until(async () => signal.aborted || (await look()), forMs, LOOK_MS)
}

const LOOK_MS = 500
