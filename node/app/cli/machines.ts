/** `swarm machines`: lists your machines, your friends' and those of your private network, or shows one of them. */
import type { MachineView } from '../../jobs/machine-schema.ts'
import type { Invocation } from '../command/command.ts'
import { UsageError } from '../command/errors.ts'
import { ensureNode } from '../connection/background.ts'
import { findNode } from '../connection/connect.ts'
import * as text from '../format/machines.ts'
import { printFields, printTable } from '../format/table.ts'
import { responseJson } from '../http/client.ts'
import { type Output, printJson, type Sink } from '../terminal/output.ts'

export async function showMachines(invocation: Invocation<{ forget?: true }>): Promise<void> {
  const { args, flags, output, env } = invocation
  const [nameOrId] = args
  if (flags.forget === true && nameOrId === undefined)
    throw new UsageError('--forget needs a machine: swarm machines NAME --forget')
  const client = await ensureNode(await findNode(flags, env), invocation)
  if (nameOrId === undefined) {
    const { machines } = await responseJson(client.machines.$get())
    return output.json ? printJson(output, { machines }) : printList(output, machines)
  }
  const machine = await responseJson(client.machines[':peer'].$get({ param: { peer: nameOrId } }))
  if (flags.forget !== true) return output.json ? printJson(output, machine) : printMachine(output, machine)
  const result = await responseJson(client.machines[':peer'].$delete({ param: { peer: machine.peer } }))
  if (output.json) return printJson(output, result)
  output.err.line(`${text.machineName(machine)} is no longer listed; it returns when it is seen again`)
}

function printList({ out, err }: Output, machines: readonly MachineView[]): void {
  const nowAt = Date.now()
  printTable(out, machines, [
    { head: 'MACHINE', least: 12, cell: text.machineName },
    { head: 'OWNER', least: 12, leaveOut: 3, cell: text.ownerText },
    { head: 'STATE', cell: (machine) => colouredState(out, machine) },
    { head: 'SEEN', leaveOut: 6, cell: (machine) => text.contactText(machine, nowAt) },
    { head: 'VERSION', least: 9, leaveOut: 1, cell: ({ version }) => text.peerText(version) },
    { head: 'GPUS', least: 12, leaveOut: 5, cell: text.unitsText },
    { head: 'IN USE', leaveOut: 4, cell: text.utilizationText },
    { head: 'PRICE/h', right: true, leaveOut: 2, cell: text.yourPriceText },
    { head: 'WARNINGS', wraps: true, cell: (machine) => text.warningTexts(machine).join(', ') }
  ])
  const hint =
    machines.length === 1
      ? 'add others with `swarm invite NAME` or `swarm network new NAME`'
      : '`swarm machines NAME` shows one'
  err.line(err.colors.dim(`${text.machinesLine(machines)}; ${hint}`))
}

function printMachine({ out, err }: Output, machine: MachineView): void {
  const { details, isOnline } = machine
  printFields(out, {
    machine: text.machineName(machine),
    peer: machine.peer,
    owner: text.ownerText(machine),
    state: colouredState(out, machine),
    reason: text.peerText(details?.notOffered ?? ''),
    seen: text.contactText(machine, Date.now()),
    version: text.peerText(machine.version),
    GPUs: text.unitsText(machine),
    'in use': text.utilizationText(machine),
    'price/h': text.yourPriceText(machine),
    warnings: [text.warningTexts(machine).join(', '), ...(details?.warnings.map(text.peerText) ?? [])]
      .join('\n')
      .trim(),
    jobs: details === undefined ? '' : text.jobLines(details).join('\n') || 'none',
    earnings: details === undefined ? '' : text.earningsText(details)
  })
  if (details === undefined && isOnline) err.line(err.colors.dim(text.noDetailsText(machine)))
}

function colouredState({ colors }: Sink, machine: MachineView): string {
  const colour = { good: colors.green, rest: colors.dim, bad: colors.red }[text.machineHealth(machine)]
  return colour(text.stateText(machine))
}
