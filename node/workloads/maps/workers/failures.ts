/**
 * Decides when to abandon a map's worker because requests to it keep failing. `isThere` says whether it still accepts
 * connections.
 */
import type { Replica } from '../../base/replicas/replica.ts'

/** With the delays between requests, this many failures take at least five seconds. */
const MAX_CONSECUTIVE_FAILURES = 10
const DISK_FULL = ['ENOSPC', 'EDQUOT']

/** Counts the consecutive failures of one kind of request. */
export class Failures {
  readonly #replica: Pick<Replica, 'isThere'>
  readonly #giveUp: (reason: string) => void
  #count = 0
  /** Why this node cannot store results at the moment, or ''. */
  trouble = ''

  constructor(replica: Pick<Replica, 'isThere'>, giveUp: (reason: string) => void) {
    this.#replica = replica
    this.#giveUp = giveUp
  }

  clear(): void {
    this.#count = 0
    this.trouble = ''
  }

  /**
   * Records a failure. It counts only if another worker could do better, so not for a full local disk or an unreachable
   * provider. If the provider stays unreachable, the job ends as lost anyway.
   */
  async add(error: unknown): Promise<void> {
    const { code = '', message } = error as NodeJS.ErrnoException
    if (DISK_FULL.includes(code))
      this.trouble = `results cannot be stored (${message}): free some space; the workers keep them until then`
    else if ((await this.#replica.isThere()) && ++this.#count === MAX_CONSECUTIVE_FAILURES) this.#giveUp(message)
  }
}
