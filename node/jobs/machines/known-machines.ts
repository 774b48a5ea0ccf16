/**
 * The last contact time and report of each machine. Stored in a file, so that offline machines stay listed after a
 * restart.
 */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { Queue } from '../../core/queues.ts'
import { type KnownMachine, KnownMachineSchema, type Report } from '../machine-schema.ts'
import { readState } from '../../core/state/state-files.ts'
import type { Stored } from '../../core/state/schemas.ts'

/** Beyond this, the machine with the oldest contact is forgotten. */
const MAX_MACHINES = 2000

export class KnownMachines {
  readonly #file: string
  readonly #network: string
  readonly #machines = new Map<PeerId, KnownMachine>()
  readonly #writeQueue = new Queue()
  #isChanged = false

  /** @param network stored entries from a different network are dropped */
  constructor(file: string, network: string) {
    this.#file = file
    this.#network = network
    const saved = readState<Stored<'machines'>>(file, 'machines.json')
    for (const [peer, value] of Object.entries(saved?.network === network ? saved.machines : {})) {
      const { data } = KnownMachineSchema.safeParse(value)
      if (data !== undefined) this.#machines.set(peer, data)
    }
  }

  get all(): ReadonlyMap<PeerId, KnownMachine> {
    return this.#machines
  }

  /** Updates a machine's entry. Omitted fields keep their values. */
  note(peer: PeerId, update: KnownMachine): void {
    this.#machines.set(peer, { ...this.#machines.get(peer), ...update })
    this.#isChanged = true
    if (this.#machines.size <= MAX_MACHINES) return
    const [oldest] = [...this.#machines].reduce((a, b) => (b[1].lastContactAt < a[1].lastContactAt ? b : a))
    this.#machines.delete(oldest)
  }

  forget(peer: PeerId): void {
    if (this.#machines.delete(peer)) this.#isChanged = true
  }

  async save(): Promise<void> {
    await this.#writeQueue.run(async () => {
      if (!this.#isChanged) return
      this.#isChanged = false
      const machines = Object.fromEntries(
        [...this.#machines].map(([peer, machine]) => [
          peer,
          { ...machine, report: machine.report && withoutLiveFields(machine.report) }
        ])
      )
      await replaceFile(this.#file, JSON.stringify({ network: this.#network, machines }), { mode: 0o600 })
    })
  }
}

/** The part of a report that stays valid while a machine is offline. */
export function withoutLiveFields({ use: _use, details: _details, ...report }: Report): Report {
  return report
}
