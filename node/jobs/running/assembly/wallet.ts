/** Connects the wallet to the state machines. */
import { incomingChannels, isDepositNeeded } from '../../../../protocol/provider/channels.ts'
import { isChannelInUse, outgoingChannels } from '../../../../protocol/requester/payment/accounts.ts'
import { Wallet } from '../../wallet/wallet.ts'
import type { Foundation, InterpreterLink } from './foundation.ts'

export async function openWallet(
  { config, clock, projectKey, membership, self }: Foundation,
  { stateOf, report, emit }: InterpreterLink,
  cleanup: AsyncDisposableStack
): Promise<Wallet> {
  const wallet = await Wallet.open({
    dataDir: config.dataDir,
    self,
    now: () => clock.wallMs(),
    report,
    emit,
    isEphemeral: projectKey !== undefined || membership !== undefined,
    incoming: () => incomingChannels(stateOf().provider),
    outgoing: () => outgoingChannels(stateOf().requester),
    isInUse: (channel) => isDepositNeeded(stateOf().provider, channel) || isChannelInUse(stateOf().requester, channel)
  })
  cleanup.defer(async () => await wallet.close())
  return wallet
}
