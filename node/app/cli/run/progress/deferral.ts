/** Reports on a job that is waiting for other jobs to finish, and lets the user cancel it. */
import { SwarmError } from '../../../../../protocol/errors.ts'
import { waitsForText } from '../../../../core/text/waits-for.ts'
import { shownName } from '../../../../files/archive/byte-names.ts'
import type { JobView } from '../../../../jobs/job.ts'
import type { Steps } from '../../../format/steps.ts'
import { plain } from '../../../format/text.ts'
import { responseJson, type ApiClient } from '../../../http/client.ts'
import { type Output, warn } from '../../../terminal/output.ts'

export interface DeferralOptions {
  client: ApiClient
  job: string
  steps: Steps
  output: Output
  /** Where warnings go when `--quiet` suppresses other output. */
  terminal?: Output | undefined
}

export class Deferral {
  readonly #options: DeferralOptions
  #isWaitShown = false
  #areMissingFilesShown = false
  #areInheritedShown = false

  constructor(options: DeferralOptions) {
    this.#options = options
  }

  /**
   * Prints, once each, the jobs that this one waits for (`waitsFor`), the files that it gets from them
   * (`inherited`), and those missing from their results (`leftOut`).
   */
  show({ waitsFor, leftOut, inherited }: JobView): void {
    const { steps, output, terminal = output } = this.#options
    if (waitsFor !== undefined && !this.#isWaitShown) {
      this.#isWaitShown = true
      steps.note(plain(waitsForText(waitsFor)))
    }
    if (inherited !== undefined && !this.#areInheritedShown) {
      this.#areInheritedShown = true
      const { paths, count: total } = inherited
      const more = total > paths.length ? ` and ${total - paths.length} more` : ''
      steps.clear()
      output.err.line(`starting from the files of the earlier jobs: ${plain(paths.map(shownName).join(', '))}${more}`)
    }
    if (leftOut !== undefined && !this.#areMissingFilesShown) {
      this.#areMissingFilesShown = true
      steps.clear()
      for (const note of leftOut) warn(terminal.err, `left out ${plain(note)}`)
    }
  }

  /** Stops the job if it is still waiting for other jobs. Returns whether it was stopped. */
  async cancel(): Promise<boolean> {
    const { client, job, output } = this.#options
    const param = { job }
    const { waitsFor } = await responseJson(client.jobs[':job'].$get({ param }))
    if (waitsFor === undefined) return false
    await responseJson(client.jobs[':job'].stop.$post({ param }))
    output.err.line(`interrupted while waiting; job ${job} was canceled, and nothing was started`)
    return true
  }
}

/**
 * If the node refused the job after its wait, throws the error that submitting it now would produce, with the same exit
 * code.
 */
export function throwIfRefused({ refusal }: JobView): void {
  if (refusal !== undefined) throw new SwarmError('NodeError', refusal.code, refusal.message)
}
