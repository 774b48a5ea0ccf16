/** Workloads that cannot be read or resumed. They stay listed until they are repaired or removed. */
import { RefusedError } from './api-errors.ts'
import { KIND_LABELS, removalHint, WorkloadError, type WorkloadKind } from './errors.ts'

export interface Damage {
  name: string
  message: string
}

export class DamageList {
  readonly #byName = new Map<string, { error: WorkloadError; remove: () => Promise<void> }>()

  get all(): Damage[] {
    return [...this.#byName].map(([name, { error }]) => ({ name, message: error.message }))
  }

  add(kind: WorkloadKind, name: string, cause: Error, remove: () => Promise<void>): WorkloadError {
    const message = `the ${KIND_LABELS[kind].one} ${name} is damaged (${cause.message}): ${removalHint(kind, name)}`
    const error = new WorkloadError(kind, 'DAMAGED', message, { cause })
    this.#byName.set(name, { error, remove })
    return error
  }

  unlist(name: string): void {
    this.#byName.delete(name)
  }

  /** @throws WorkloadError DAMAGED */
  check(name: string): void {
    const damage = this.#byName.get(name)
    if (damage !== undefined) throw damage.error
  }

  /** Like `check`, for OpenAI's API, whose guests must not learn this node's paths. @throws RefusedError */
  checkForClient(id: string): void {
    if (this.#byName.has(id))
      throw new RefusedError(409, 'damaged', `${id} is damaged: see \`swarm status\` on its node`)
  }

  /** Stops a workload's jobs and deletes its state. Resolves with false if it is not damaged. */
  async remove(name: string): Promise<boolean> {
    await this.#byName.get(name)?.remove()
    return this.#byName.delete(name)
  }
}

export function damagedField(damaged: Damage[]): { damaged?: Damage[] } {
  return damaged.length === 0 ? {} : { damaged }
}
