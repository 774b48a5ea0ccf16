/** Defines `swarm bill` and `swarm earnings`. */
import type { Command } from 'commander'
import { subcommandAdder } from '../../command/command.ts'

export function addBillCommands(program: Command): void {
  const load = () => import('./bill.ts')
  const addWrite = (parent: Command, name: string, summary: string): Command =>
    subcommandAdder(parent)(name, summary)
      .runs(load, 'writeStatement')
      .argument('[who]', 'a name from `swarm earnings` or `swarm friends`, or a peer ID')
      .option('--all', 'write a statement for everybody with receipts in the month')
      .option('--month <MONTH>', 'the month in UTC, like 2026-12 (default: this month)')
      .option('--csv', 'print as CSV')
  const bill = addWrite(program, 'bill', 'write a monthly statement, check one, or mark it as paid')
  addWrite(bill, 'write', 'print a statement, and save it with its receipts in the working directory')
  const file = ['<file>', 'the JSON file that `swarm bill` wrote'] as const
  subcommandAdder(bill)('check', "check a statement against this node's records")
    .runs(load, 'checkStatement')
    .argument(...file)
  subcommandAdder(bill)('paid', 'mark the receipts of a statement as paid, so that they are not billed again')
    .runs(load, 'markStatement')
    .argument(...file)
    .option('--undo', 'mark them as unpaid again')
  subcommandAdder(program)('earnings', 'show what this node earned, spent, owes and claimed, by month').runs(
    () => import('./earnings.ts'),
    'showEarnings'
  )
}
