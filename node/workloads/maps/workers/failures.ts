/** Decides when a worker is given up because requests to it keep failing. */
import type { Replica } from '../../base/replicas/replica.ts'

/** With the pauses between them, that takes five seconds or more. */
const MAX_IN_A_ROW = 10
const DISK_FULL = ['ENOSPC', 'EDQUOT']

/** The failures in a row of one kind of request. */
export class Failures {
  readonly #replica: Pick<Replica, 'isThere'>
  readonly #giveUp: (reason: string) => void
  #count = 0
  /** Why this node cannot take results at the moment, or ''. */
  trouble = ''

  constructor(replica: Pick<Replica, 'isThere'>, giveUp: (reason: string) => void) {
    this.#replica = replica
    this.#giveUp = giveUp
  }

  clear(): void {
    this.#count = 0
    this.trouble = ''
  }

  /** Only what another worker could do better counts. If its provider stays away, the job ends as lost. */
  async add(error: unknown): Promise<void> {
    const { code = '', message } = error as NodeJS.ErrnoException
    if (DISK_FULL.includes(code))
      this.trouble = `results cannot be stored (${message}): free some space; the workers keep them until then`
    else if ((await this.#replica.isThere()) && ++this.#count === MAX_IN_A_ROW) this.#giveUp(message)
  }
}
