/** Asks every machine of a managed network for the use of its GPUs, and adds up the answers. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import type { Roll } from '../../../protocol/network/members/roll.ts'
import type { ManagedNetwork } from '../members/managed-network.ts'
import { personOf } from '../members/membership.ts'
import { askPeer } from '../peer-requests/request.ts'
import { USAGE_KEY, type UsageReporter } from './reporter.ts'
import {
  type GpuTime,
  type UsageAnswer,
  UsageAnswerSchema,
  type MissingMachine,
  type NetworkUsage,
  type Period,
  type PersonUsage
} from './schema.ts'

const MAX_ANSWER_CHARS = 2 ** 20

export interface UsageCollectorOptions {
  self: PeerId
  managed: Pick<ManagedNetwork, 'gateOfMember'>
  reporter: Pick<UsageReporter, 'reportFor'>
  machines: { nameOf: (peer: PeerId) => string; hasNeverProvided: (peer: PeerId) => boolean }
  client: Pick<TransferClient, 'service'>
}

type Machine = Omit<MissingMachine, 'reason'>

interface Asked {
  machine: Machine
  answer: UsageAnswer | 'no-answer' | 'refused'
}

export class UsageCollector {
  readonly #options: UsageCollectorOptions

  constructor(options: UsageCollectorOptions) {
    this.#options = options
  }

  /** @throws MembersError unless this node is a member of a managed network */
  async report(period: Period, signal: AbortSignal): Promise<NetworkUsage> {
    const { self, managed } = this.#options
    const { roll } = managed.gateOfMember().list
    const isAdmin = roll.members.get(self)?.isAdmin === true
    const asked = await this.#askAll(roll, period, signal)
    const answered = asked.flatMap(({ machine, answer }) =>
      typeof answer === 'string' ? [] : { ...answer, machine: { ...machine, name: answer.name } }
    )
    const machines = answered
      .filter(({ people }) => people.length > 0)
      .map(({ machine, people }) => ({ ...machine, ...totalOf(people), people: byPerson(people) }))
    const missing: MissingMachine[] = [
      ...asked.flatMap(({ machine, answer }) => (typeof answer === 'string' ? { ...machine, reason: answer } : [])),
      ...answered
        .filter(({ hasEverybody }) => isAdmin && !hasEverybody)
        .map(({ machine }) => ({ ...machine, reason: 'only-yours' as const })),
      ...this.#removedSince(roll, period.fromAt)
    ]
    return {
      ...period,
      ...(!isAdmin && { onlyOf: personOf(roll, self) }),
      ...totalOf(machines),
      people: byPerson(machines.flatMap(({ people }) => people)),
      machines: machines.sort((a, b) => b.gpuMs - a.gpuMs),
      missing: missing
        .filter((machine) => this.#mayHaveUse(machine))
        .sort((a, b) => a.owner.localeCompare(b.owner) || a.name.localeCompare(b.name)),
      departedTokenMachines: answered.reduce((sum, answer) => sum + answer.departedTokenMachines, 0)
    }
  }

  /** Asks the members, and then the machines that they name as their tokens'. */
  async #askAll(roll: Roll, period: Period, signal: AbortSignal): Promise<Asked[]> {
    // A machine that moves to another member's token is on both lists for a while.
    const seen = new Set(roll.members.keys())
    const askMember = async (peer: PeerId): Promise<Asked[]> => {
      const member = await this.#ask(this.#machineOf(roll, peer), period, signal)
      const named = typeof member.answer === 'string' ? [] : member.answer.tokenMachines
      const joined: Array<Promise<Asked>> = []
      for (const machine of named) {
        if (seen.has(machine.peer)) continue
        seen.add(machine.peer)
        joined.push(this.#ask({ ...machine, owner: member.machine.owner }, period, signal))
      }
      return [member, ...(await Promise.all(joined))]
    }
    return (await Promise.all(Array.from(roll.members.keys(), askMember))).flat()
  }

  async #ask(machine: Machine, period: Period, signal: AbortSignal): Promise<Asked> {
    const { self, reporter, client } = this.#options
    const { peer } = machine
    if (peer === self) return { machine, answer: await reporter.reportFor(self, period) }
    try {
      const request = { peer, key: USAGE_KEY, body: period, schema: UsageAnswerSchema, maxChars: MAX_ANSWER_CHARS }
      return { machine, answer: await askPeer(client, { ...request, signal }) }
    } catch (error) {
      const isRefused = error instanceof TransferError && error.code === TransferErrorCode.refused
      return { machine, answer: isRefused ? 'refused' : 'no-answer' }
    }
  }

  /** A laptop that is offline or removed has taken no hours along. */
  #mayHaveUse({ peer, reason }: MissingMachine): boolean {
    const isGone = reason === 'no-answer' || reason === 'removed'
    return !isGone || !this.#options.machines.hasNeverProvided(peer)
  }

  /** A removed machine cannot be asked, and has taken its history along. */
  #removedSince(roll: Roll, fromAt: number): MissingMachine[] {
    return [...roll.admits.keys()]
      .filter((peer) => roll.removalsAgainst(peer).some(({ body }) => body.madeAt > fromAt))
      .map((peer) => ({ ...this.#machineOf(roll, peer), reason: 'removed' }))
  }

  #machineOf(roll: Roll, peer: PeerId): Machine {
    return { peer, name: this.#options.machines.nameOf(peer), owner: personOf(roll, peer) }
  }
}

function byPerson(rows: readonly PersonUsage[]): PersonUsage[] {
  return [...Map.groupBy(rows, ({ person }) => person)]
    .map(([person, own]) => ({ person, ...totalOf(own) }))
    .sort((a, b) => b.gpuMs - a.gpuMs)
}

function totalOf(rows: readonly GpuTime[]): GpuTime {
  return {
    gpuMs: rows.reduce((sum, { gpuMs }) => sum + gpuMs, 0),
    runningGpuMs: rows.reduce((sum, { runningGpuMs }) => sum + runningGpuMs, 0)
  }
}
