/** `swarm trust`: shows or sets each provider's allowance, the amount of money that this node risks with it. */
import type { Violation } from '../../../../protocol/payment/trust.ts'
import { formatAmount, formatTotal, parseAmount } from '../../../core/text/money.ts'
import { severalMachinesText } from '../../../jobs/people/names.ts'
import type { TrustChange, TrustView } from '../../../jobs/trust/schema.ts'
import { amountIn } from '../../command/amount.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ensureNode } from '../../connection/background.ts'
import { findNode } from '../../connection/connect.ts'
import { plain } from '../../format/text.ts'
import { dateTime } from '../../format/units.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import { printJson } from '../../terminal/output.ts'

const VIOLATION_TEXTS: Record<Violation, string> = {
  'double-lease': 'a double lease',
  'false-gpu': 'a false GPU',
  'wrong-result': 'a failed result check'
}

export async function trust(invocation: Invocation<{ skipBenchmark?: true }>): Promise<void> {
  const { args, flags, env, output } = invocation
  const [who, ...rest] = args
  const amount = amountIn(rest)
  if (amount === undefined && flags.skipBenchmark === true)
    throw new UsageError('--skip-benchmark needs a provider and an amount', 'swarm trust PEER auto --skip-benchmark')
  const client = await ensureNode(await findNode(flags, env), invocation)
  const peer = who === undefined ? undefined : await providerNamed(client, who)
  const json =
    peer === undefined || amount === undefined
      ? undefined
      : { peer, ...allowanceOf(amount), skipBenchmark: flags.skipBenchmark === true }
  const view =
    json === undefined ? await responseJson(client.trust.$get()) : await responseJson(client.trust.$put({ json }))
  const providers = view.providers.filter((each) => peer === undefined || each.peer === peer)
  if (output.json) return printJson(output, { ...view, providers })
  const { currency, newcomerMicro, waryUntil: newcomersRankedLastUntil } = view
  if (currency === undefined) return output.out.line('This node pays nobody through a channel: see `swarm wallet`.')
  for (const line of providers.flatMap((each) => linesOf(each, currency))) output.out.line(line)
  output.out.line(`A provider without a history has an allowance of ${formatAmount(newcomerMicro, currency)}.`)
  if (newcomersRankedLastUntil !== undefined)
    output.out.line(`After a violation, such providers are ranked last until ${dateTime(newcomersRankedLastUntil)}.`)
}

function allowanceOf(text: string): Pick<TrustChange, 'allowance'> {
  if (text === 'auto') return {}
  const { micro = 0, currency } = parseAmount(text) ?? {}
  if (currency === undefined)
    throw new UsageError(
      `${plain(text)} is not an amount of money`,
      'give one like 5USD, or `auto` for the earned allowance'
    )
  return { allowance: { micro, currency } }
}

/** Not a table, because the full peer ID must fit. */
function linesOf(provider: TrustView['providers'][number], currency: string): string[] {
  const { violation, gpuProblem, renewsAt } = provider
  const money = (micro: number): string => formatAmount(micro, currency)
  const total = (micro: number): string => formatTotal(micro, currency)
  const amount = provider.isOverridden ? money(provider.allowanceMicro).replace(' ', '') : 'auto'
  const until = renewsAt === undefined ? '' : ` until ${dateTime(renewsAt)}`
  return [
    `${provider.peer}  ${plain(provider.name)}`.trimEnd(),
    `  allowance  ${money(provider.allowanceMicro)}${provider.isOverridden ? ' (set by you)' : ''}, ${total(provider.leftMicro)} left${until}`,
    `  paid       ${total(provider.paidMicro)}, ${total(provider.goodMicro)} of it for good jobs`,
    violation && `  violation  ${VIOLATION_TEXTS[violation.kind]}, ${dateTime(violation.at)}`,
    provider.skipsBenchmark && '  GPUs       paid for without a benchmark',
    gpuProblem && `  GPUs       not paid for: ${plain(gpuProblem)}`,
    gpuProblem && `             to pay anyway: swarm trust ${provider.peer} ${amount} --skip-benchmark`
  ].filter((line) => typeof line === 'string')
}

/** Money is at stake, so a name that a provider gave itself does not count. */
async function providerNamed(client: ApiClient, who: string): Promise<string | undefined> {
  const { peers } = await responseJson(client.people.names[':who'].$get({ param: { who } }))
  const machines = peers.map((peer) => ({ peer }))
  if (machines.length > 1) throw new UsageError(severalMachinesText(plain(who), machines))
  return peers[0]
}
