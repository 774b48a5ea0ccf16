/** `swarm wallet` and its subcommands. */
import { text } from 'node:stream/consumers'
import { TEST_CURRENCY } from '../../../../protocol/payment/money.ts'
import { formatEther } from '../../../core/chain/chains.ts'
import { omitUndefined } from '../../../core/given.ts'
import { formatAmount } from '../../../core/text/money.ts'
import type { WalletSetup, WalletView, Withdrawn } from '../../../jobs/wallet/schema.ts'
import { amountIn } from '../../command/amount.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { ensureNode } from '../../connection/background.ts'
import { findNode } from '../../connection/connect.ts'
import { printFields, printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { dateTime, shortPeer } from '../../format/units.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import { type Output, printJson, warn } from '../../terminal/output.ts'
import { askConsent, canAsk, YES_NO } from '../../terminal/question.ts'

/**
 * `withdraw` searches the chain for deposits in several requests, and prints its own progress after each. This delay is
 * longer than one such request takes.
 */
const PROGRESS_NOTE_DELAY_MS = 8_000

async function connect(invocation: Invocation<object>): Promise<ApiClient> {
  return await ensureNode(await findNode(invocation.flags, invocation.env), invocation)
}

async function withProgress<T>(output: Output, request: Promise<T>): Promise<T> {
  const timer = setTimeout(() => {
    if (!output.json) output.err.line('waiting for the chain; an unconfirmed transaction can take a few minutes')
  }, PROGRESS_NOTE_DELAY_MS)
  return await request.finally(() => clearTimeout(timer))
}

export async function showWallet(invocation: Invocation<object>): Promise<void> {
  const { output } = invocation
  const { wallet } = await connect(invocation)
  printWallet(output, await withProgress(output, responseJson(wallet.$get())))
}

export async function setUpWallet(invocation: Invocation<WalletSetup>): Promise<void> {
  const { flags, output } = invocation
  const { chain, payout, realMoney } = flags
  const rpc = flags.rpc === '-' ? (await text(process.stdin)).trim() : flags.rpc
  const json = omitUndefined({ chain, rpc, payout, realMoney })
  const wallet = await responseJson((await connect(invocation)).wallet.$patch({ json }))
  printWallet(output, wallet)
  if (output.json) return
  const { currency } = wallet
  output.err.line(`next steps:
  1. back up the key, since a lost key is lost money: swarm backup FILE
  2. send a little ETH on ${wallet.chain} to the address: every deposit, claim and withdrawal costs a fee`)
  output.err.line(
    wallet.payout === undefined
      ? `  3. send it only as much USDC as you will spend, and set a limit: swarm limit 10${currency}`
      : `  3. set a price: swarm provider set --price 0.40${currency}`
  )
}

function printWallet(output: Output, wallet: WalletView): void {
  if (output.json) return printJson(output, wallet)
  const amount = (micro: number): string => formatAmount(micro, wallet.currency)
  printFields(output.out, {
    address: wallet.address,
    chain: `${wallet.chain} (${wallet.currency === TEST_CURRENCY ? 'test tokens' : 'real money'}), through ${wallet.rpcHost}`,
    token: `USDC at ${wallet.token}`,
    balance: amount(wallet.balanceMicro),
    'for fees': formatEther(BigInt(wallet.gasWei)),
    payout: wallet.payout ?? 'none; to be paid, run: swarm wallet setup --payout ADDRESS'
  })
  if (wallet.channels.length > 0) {
    output.out.line()
    printTable(output.out, wallet.channels, [
      { head: 'CHANNEL', cell: ({ role, peer }) => `${role === 'provider' ? 'from' : 'to'} ${shortName(peer)}` },
      { head: 'CLAIMED', right: true, cell: ({ claimedMicro }) => amount(claimedMicro) },
      { head: 'UNCLAIMED', right: true, cell: ({ unclaimedMicro }) => amount(unclaimedMicro) },
      { head: 'UNUSED', right: true, cell: ({ unusedMicro }) => amount(unusedMicro) },
      {
        head: 'WITHDRAWAL',
        cell: ({ withdrawableAt }) => (withdrawableAt === undefined ? '' : dateTime(withdrawableAt))
      }
    ])
  }
  for (const warning of wallet.warnings) warn(output.err, plain(warning))
}

export async function claim(invocation: Invocation<object>): Promise<number> {
  const { output } = invocation
  const claimed = await responseJson((await connect(invocation)).wallet.claim.$post())
  const { claimedMicro, paidOutMicro, currency, failures } = claimed
  if (output.json) printJson(output, claimed)
  else if (claimedMicro + paidOutMicro > 0)
    output.out.line(`claimed ${formatAmount(claimedMicro, currency)}, paid out ${formatAmount(paidOutMicro, currency)}`)
  else if (failures.length === 0) output.out.line('nothing is left to claim')
  return printFailures(output, failures)
}

export async function withdraw(invocation: Invocation<object>): Promise<number> {
  const { output } = invocation
  const { wallet } = await connect(invocation)
  let withdrawn: Withdrawn = await withProgress(output, responseJson(wallet.withdraw.$post()))
  // Each request searches the next range of blocks; the node remembers its position.
  while (withdrawn.leftBlocks !== undefined) {
    if (!output.json)
      output.err.line(`searching the chain for deposits: ${withdrawn.leftBlocks.toLocaleString('en-US')} blocks left`)
    withdrawn = await withProgress(output, responseJson(wallet.withdraw.$post()))
  }
  if (output.json) printJson(output, withdrawn)
  else printWithdrawn(output, withdrawn)
  return printFailures(output, withdrawn.failures)
}

function printWithdrawn({ out, err }: Output, withdrawn: Withdrawn): void {
  const { returnedMicro, currency, pending, refunds = [], failures } = withdrawn
  const amount = (micro: number): string => formatAmount(micro, currency)
  for (const { peer, micro } of refunds) if (micro > 0) out.line(`${shortName(peer)} refunded ${amount(micro)}`)
  if (returnedMicro > 0) out.line(`${amount(returnedMicro)} is back in the wallet`)
  else if (pending.length + failures.length === 0) out.line('no unused deposits')
  for (const { unusedMicro, peer, withdrawableAt = 0 } of pending) {
    const time = dateTime(withdrawableAt)
    out.line(
      unusedMicro > 0
        ? `${amount(unusedMicro)} returns from ${shortName(peer)} after ${time}`
        : `nothing is left with ${shortName(peer)}, but its withdrawal stays open until ${time}`
    )
    const reason = refunds.findLast((refund) => refund.peer === peer)?.reason
    if (reason !== undefined) out.line(`  no immediate refund: ${reason}`)
  }
  if (pending.length === 0) return
  err.line('the node completes this by itself; until then, it cannot pay these providers')
  err.line('they can still claim what they have earned; repeat the command to ask them for a refund again')
}

/** Abbreviates a peer ID, or the chain address of a provider whose peer ID is unknown. */
function shortName(peer: string): string {
  return peer.startsWith('0x') ? `${peer.slice(0, 6)}…${peer.slice(-4)}` : shortPeer(peer)
}

function printFailures({ err }: Output, failures: readonly string[]): number {
  for (const failure of failures) err.line(`${err.colors.red('failed:')} ${plain(failure)}`)
  return failures.length === 0 ? ExitCode.ok : ExitCode.internal
}

export async function send(invocation: Invocation<{ yes?: true }>): Promise<void> {
  const { args, flags, output } = invocation
  const amount = amountIn(args.slice(0, -1)) ?? ''
  const to = args.at(-1) ?? ''
  const { wallet } = await connect(invocation)
  if (flags.yes !== true) {
    const { chain } = await responseJson(wallet.$get())
    const question = `Send ${plain(amount)} to ${plain(to)} on ${chain}? This cannot be undone. [y/N]`
    if (
      !canAsk(output) ||
      (await askConsent(output.err, question, YES_NO, false, new AbortController().signal)) !== true
    )
      throw new UsageError('nothing was sent', 'a transfer cannot be undone: confirm it with --yes')
  }
  const sent = await responseJson(wallet.send.$post({ json: { amount, to } }))
  if (output.json) return printJson(output, sent)
  const amountText = amount === 'eth' ? 'the remaining ETH' : formatAmount(sent.sentMicro, sent.currency)
  output.out.line(`sent ${amountText} to ${sent.to} in transaction ${sent.transaction}`)
}
