/** The last contact and report of each machine. A file keeps them, so that offline machines survive a restart. */
import { readFileSync } from 'node:fs'
import * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { Queue } from '../../core/queues.ts'
import { type KnownMachine, KnownMachineSchema, type Report } from '../machine-schema.ts'

/** Beyond this, the machine with the oldest contact is forgotten. */
const MAX_MACHINES = 2000

const FileSchema = z.object({ network: z.string(), machines: z.record(z.string(), z.unknown()) })

export class KnownMachines {
  readonly #file: string
  readonly #network: string
  readonly #machines = new Map<PeerId, KnownMachine>()
  readonly #writing = new Queue()
  #isChanged = false

  /** @param network what the file has of another network is dropped */
  constructor(file: string, network: string) {
    this.#file = file
    this.#network = network
    try {
      const saved = FileSchema.parse(JSON.parse(readFileSync(file, 'utf8')))
      for (const [peer, value] of Object.entries(saved.network === network ? saved.machines : {})) {
        const { data } = KnownMachineSchema.safeParse(value)
        if (data !== undefined) this.#machines.set(peer, data)
      }
    } catch {
      // A missing or damaged file is filled again as machines answer.
    }
  }

  get all(): ReadonlyMap<PeerId, KnownMachine> {
    return this.#machines
  }

  /** What is not given stays as it was. */
  note(peer: PeerId, seen: KnownMachine): void {
    this.#machines.set(peer, { ...this.#machines.get(peer), ...seen })
    this.#isChanged = true
    if (this.#machines.size <= MAX_MACHINES) return
    const [oldest] = [...this.#machines].reduce((a, b) => (b[1].lastContactAt < a[1].lastContactAt ? b : a))
    this.#machines.delete(oldest)
  }

  forget(peer: PeerId): void {
    if (this.#machines.delete(peer)) this.#isChanged = true
  }

  async save(): Promise<void> {
    await this.#writing.run(async () => {
      if (!this.#isChanged) return
      this.#isChanged = false
      const machines = Object.fromEntries(
        [...this.#machines].map(([peer, known]) => [
          peer,
          { ...known, report: known.report && lastingPart(known.report) }
        ])
      )
      await replaceFile(this.#file, JSON.stringify({ network: this.#network, machines }), { mode: 0o600 })
    })
  }
}

/** What may still be true of a machine that is offline. */
export function lastingPart({ use: _use, details: _details, ...report }: Report): Report {
  return report
}
