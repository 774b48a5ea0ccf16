/** What the tools of `swarm mcp` share: the node, and what agents may spend. */
import { join } from 'node:path'
import { until } from '../../machine/privileged/host/wait.ts'
import type { ApiClient } from '../http/client.ts'
import { ensureNode } from '../connection/background.ts'
import type { Invocation } from '../command/command.ts'
import { findNode, type NodePlace } from '../connection/connect.ts'
import { costsOf } from './costs.ts'
import { LongAnswers } from './long-answers.ts'
import { Spending } from './spending.ts'

export interface Session {
  invocation: Invocation<unknown>
  place: NodePlace
  /** Starts a node if none runs. Such a node offers nothing. */
  client: () => Promise<ApiClient>
  spending: Spending
  answers: LongAnswers
}

export async function openSession(invocation: Invocation<object>, limitMicro: number): Promise<Session> {
  const place = await findNode(invocation.flags, invocation.env)
  let starting: Promise<ApiClient> | undefined
  const client = async (): Promise<ApiClient> => {
    // Several tools may be called at one time, and one start is enough for all.
    starting ??= ensureNode(place, invocation).finally(() => (starting = undefined))
    return await starting
  }
  const spending = new Spending({ file: join(place.dataDir, 'agents.json'), limitMicro, costOf: costsOf(client) })
  return { invocation, place, client, spending, answers: new LongAnswers() }
}

/** Calls `look` until it says that it is enough, the time is over, or the agent does not want to know any more. */
export async function lookUntil(forMs: number, signal: AbortSignal, look: () => Promise<boolean>): Promise<void> {
  await until(async () => signal.aborted || (await look()), forMs, LOOK_MS)
}

const LOOK_MS = 500
