/**
 * `swarm earnings`: prints usage and earnings by month, unpaid balances, and the queue priority that this node's
 * reputation gives it (`standing` in the API).
 */
import type { Invocation } from '../../command/command.ts'
import { connect } from '../../connection/connect.ts'
import { balanceText, EARNINGS_HEADERS, earningsRows, priorityText, TEST_TOKENS_NOTE } from '../../format/earnings.ts'
import { table } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { responseJson } from '../../http/client.ts'
import { printJson } from '../../terminal/output.ts'

export async function showEarnings(invocation: Invocation<unknown>): Promise<void> {
  const { output } = invocation
  const client = await connect(invocation)
  const [earnings, { standing }] = await Promise.all([
    responseJson(client.earnings.$get()),
    responseJson(client.status.$get())
  ])
  if (output.json) return printJson(output, { ...earnings, priority: standing })
  const { out, err } = output
  const { months, unpaid, hasTestTokens } = earnings
  const columns = EARNINGS_HEADERS.map((head, index) => ({ head: head.toUpperCase(), right: index > 0 }))
  out.line(months.length === 0 ? 'nothing provided or used yet' : table(out, columns, months.flatMap(earningsRows)))
  for (const { month, name, totals } of unpaid) out.line(plain(`${month}: ${balanceText(name, totals)}`))
  out.line(priorityText(standing))
  if (hasTestTokens) err.line(err.colors.dim(TEST_TOKENS_NOTE))
}
