/** The owner's monthly spending limit. The protocol enforces it, so it applies to every job, whoever submits it. */
import type * as z from 'zod'
import type { Report } from '../../../protocol/inputs.ts'
import { type Money, monthOf } from '../../../protocol/payment/money.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { spending } from '../../../protocol/requester/payment/accounts.ts'
import { type Config, configFileOf, patchConfigFile } from '../../core/config/index.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { omitUndefined } from '../../core/given.ts'
import { formatAmount, parseAmount } from '../../core/text/money.ts'
import type { LimitSchema } from './schema.ts'

export type LimitView = z.infer<typeof LimitSchema>

export interface MonthlyLimit {
  view: () => LimitView
  /**
   * Saves the limit, which also applies to running jobs. Undefined means that no money may be spent.
   * @throws NodeError
   */
  set: (limit: Money | undefined) => LimitView
}

export interface LimitOptions {
  config: Pick<Config, 'dataDir' | 'monthlyLimit' | 'projectKey'>
  /** Whether this is a private network. */
  isPrivate: boolean
  stateOf: () => PeerState
  report: (report: Report) => void
  now: () => number
}

/** Reports the configured limit to the protocol. @throws NodeError */
export function openMonthlyLimit({ config, isPrivate, stateOf, report, now }: LimitOptions): MonthlyLimit {
  const { micro = 0, currency } = parseAmount(config.monthlyLimit ?? '') ?? {}
  let limit = currency === undefined ? undefined : { micro, currency }
  rejectLimitWithProjectKey(config, limit)
  report({ type: 'paymentPolicy', monthlyLimit: limit, isPrivate })

  const view = (): LimitView => {
    const month = monthOf(now())
    const spent = spending(stateOf().requester, month).flatMap(({ month: entryMonth, ...money }) =>
      entryMonth === month ? money : []
    )
    return { month, ...omitUndefined({ limit }), spent }
  }
  const set = (next: Money | undefined): LimitView => {
    rejectLimitWithProjectKey(config, next)
    patchConfigFile(configFileOf(config.dataDir), { monthlyLimit: next && formatAmount(next.micro, next.currency) })
    limit = next
    report({ type: 'paymentPolicy', monthlyLimit: limit, isPrivate })
    return view()
  }
  return { view, set }
}

function rejectLimitWithProjectKey({ projectKey }: LimitOptions['config'], limit: Money | undefined): void {
  if (projectKey === undefined || limit === undefined) return
  throw new NodeError(
    NodeErrorCode.limitRefused,
    'a node with a project key cannot spend money, because each CI run would get the whole monthly limit again: remove the limit, or use a node that keeps its data directory and has no project key'
  )
}
