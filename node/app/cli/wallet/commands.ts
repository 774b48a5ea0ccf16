/** Defines `swarm wallet` and its subcommands. */
import type { Command } from 'commander'
import { subcommandAdder } from '../../command/command.ts'

export function addWalletCommands(program: Command): void {
  const load = () => import('./wallet.ts')
  const add = subcommandAdder(
    subcommandAdder(program)('wallet', 'show or manage the wallet for payment channels').runs(load, 'showWallet')
  )
  add('setup', 'create the wallet, or change its settings')
    .runs(load, 'setUpWallet')
    .option('--chain <NAME>', 'base or arbitrum; for test tokens, base-sepolia or local')
    .option('--rpc <URL>', 'JSON-RPC endpoint of that chain; - reads it from stdin')
    .option('--payout <ADDRESS>', 'where earnings go; its key must not be on this machine')
    .option('--real-money', 'allow a chain with real money')
  add('claim', 'pay out all earnings now').runs(load, 'claim')
  add('withdraw', 'return unused deposits to the wallet: at once, or else in a week').runs(load, 'withdraw')
  add('send', 'send money from the wallet to an address')
    .runs(load, 'send')
    .argument('<amount>', 'like 5USD; all for all tokens; eth for the remaining ETH')
    .argument('<address>', "an address on the wallet's chain")
    .allowExcessArguments()
    .option('-y, --yes', 'do not ask for confirmation')
}
