/** `swarm limit`: shows or sets how much money this node's jobs may spend in a month. */
import type { Money } from '../../../../protocol/payment/money.ts'
import { formatAmount, formatTotal, parseAmount } from '../../../core/text/money.ts'
import type { LimitView } from '../../../jobs/limit/monthly-limit.ts'
import { amountIn } from '../../command/amount.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ensureNode } from '../../connection/background.ts'
import { findNode } from '../../connection/connect.ts'
import { plain } from '../../format/text.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import { printJson, type Sink, warn } from '../../terminal/output.ts'

export async function monthlyLimit(invocation: Invocation<object>): Promise<void> {
  const { args, flags, env, output } = invocation
  const amount = amountIn(args)
  const json = amount === undefined ? undefined : { limit: readLimit(amount) }
  const client = await ensureNode(await findNode(flags, env), invocation)
  const view = await responseJson(json === undefined ? client.limit.$get() : client.limit.$put({ json }))
  if (json !== undefined) await warnIfOverridden(client, output.err)
  if (output.json) printJson(output, view)
  else output.out.line(limitText(view))
}

function readLimit(text: string): Money | null {
  if (text === 'off') return null
  const { micro = 0, currency } = parseAmount(text) ?? {}
  if (currency !== undefined) return { micro, currency }
  throw new UsageError(`'${plain(text)}' is not accepted; use an amount with its currency, like 50USD, or off`)
}

async function warnIfOverridden(client: ApiClient, err: Sink): Promise<void> {
  const { settings } = await responseJson(client.settings.$get())
  const row = settings.find(({ key }) => key === 'monthlyLimit')
  if (row === undefined || ['default', 'file'].includes(row.source)) return
  warn(err, 'the node was started with --monthly-limit or SWARM_MONTHLY_LIMIT; remove that, or a restart restores it')
}

function limitText({ month, limit, spent }: LimitView): string {
  const totals = spent.map(({ micro, currency }) => formatTotal(micro, currency))
  return [
    `limit  ${limit === undefined ? 'off: jobs spend no money' : `${formatAmount(limit.micro, limit.currency)} per month`}`,
    `spent  ${totals.join(' and ') || 'nothing'} in ${month} (UTC)`
  ].join('\n')
}
