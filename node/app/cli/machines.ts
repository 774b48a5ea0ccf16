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

/** The length of the peer ID suffix that `shortPeer` shows. */
const PEER_ID_SUFFIX_CHARS = 8

export async function showMachines(invocation: Invocation<{ forget?: true }>): Promise<void> {
  const { args, flags, output, env } = invocation
  const [nameOrId] = args
  if (flags.forget === true && nameOrId === undefined)
    throw new UsageError('--forget needs a machine: swarm machines NAME --forget')
  const client = await ensureNode(await findNode(flags, env), invocation)
  const { machines } = await responseJson(client.machines.$get())
  if (nameOrId === undefined) return output.json ? printJson(output, { machines }) : printList(output, machines)
  const machine = findMachine(machines, nameOrId)
  if (flags.forget !== true) return output.json ? printJson(output, machine) : printMachine(output, machine)
  const result = await responseJson(client.machines[':peer'].$delete({ param: { peer: machine.peer } }))
  if (output.json) return printJson(output, result)
  output.err.line(`${text.machineName(machine)} is no longer listed; it returns when it is seen again`)
}

/** A peer ID match takes precedence over a name, which any machine can claim. */
function findMachine(machines: readonly MachineView[], nameOrId: string): MachineView {
  const idSuffix = nameOrId.replace(/^…/, '')
  const byId = machines.filter(({ peer }) => idSuffix.length >= PEER_ID_SUFFIX_CHARS && peer.endsWith(idSuffix))
  const byName = machines.filter(({ name }) => text.peerText(name).toLowerCase() === nameOrId.toLowerCase())
  const found = byId.length > 0 ? byId : byName
  const [machine] = found
  if (machine === undefined) throw new UsageError(`no machine is named ${nameOrId}; \`swarm machines\` lists them`)
  if (found.length === 1) return machine
  const choices = found.map((one) => `${one.peer} (${text.ownerText(one)}, ${text.stateText(one)})`)
  throw new UsageError(`several machines are named ${nameOrId}; use a peer ID: ${choices.join(', ')}`)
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
