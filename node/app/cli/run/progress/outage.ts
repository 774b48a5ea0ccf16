/**
 * Reports that a followed job is unreachable. Without a terminal no user can decide whether to keep waiting, so the
 * command eventually gives up on the job.
 */
import { NodeErrorCode } from '../../../../core/errors.ts'
import { CANCELED_WHILE_UNREACHABLE, unreachableText } from '../../../../core/text/unreachable.ts'
import type { JobView } from '../../../../jobs/job.ts'
import { hasTerminal } from '../../../connection/unreachable.ts'
import type { Steps } from '../../../format/steps.ts'
import { responseJson, type ApiClient, NodeAnswerError } from '../../../http/client.ts'
import { outageText } from '../../../format/members.ts'
import { plain } from '../../../format/text.ts'

const REDRAW_MS = 1000

interface OutageOptions {
  client: ApiClient
  job: string
  steps: Steps
  /** Whether this command submitted the job. */
  ownsJob?: boolean
}

export class Outage implements Disposable {
  hasCanceled = false
  readonly #options: OutageOptions
  #sinceAt: number | undefined
  #outdatedLead: string | undefined
  #timer: NodeJS.Timeout | undefined

  constructor(options: OutageOptions) {
    this.#options = options
  }

  show(view: JobView): void {
    const { unreachableSinceAt: sinceAt, outdatedLead, phase, members } = view
    const { steps } = this.#options
    if (outdatedLead !== undefined && outdatedLead !== this.#outdatedLead) steps.note(outageText(view))
    this.#outdatedLead = outdatedLead
    if (sinceAt === this.#sinceAt) return
    this.#sinceAt = sinceAt
    clearInterval(this.#timer)
    if (sinceAt === undefined) {
      steps.now('')
      if (phase === 'running' && outdatedLead === undefined) steps.note('the job is reachable again')
      return
    }
    const lead = members.length > 1 ? members.find(({ roles }) => roles.includes('driver')) : undefined
    const who = lead === undefined ? '' : `; its lead ${plain(lead.name)} does not answer`
    steps.note(`the job has been ${unreachableText(sinceAt)}, and may still be running${who}`)
    this.#timer = setInterval(() => steps.now(outageText(view)), REDRAW_MS).unref()
  }

  /**
   * Without a terminal, cancels a job that has been unreachable for too long.
   * @throws the node's error instead, if another command submitted the job
   */
  async onOverdue(error: Error): Promise<void> {
    const { client, job, steps, ownsJob } = this.#options
    if (hasTerminal()) return
    if (ownsJob !== true) throw error
    this.hasCanceled = true
    steps.note(`canceling ${job}: ${CANCELED_WHILE_UNREACHABLE}; use --detach for a job that should outlast an outage`)
    await responseJson(client.jobs[':job'].stop.$post({ param: { job } })).catch((failure: unknown) => {
      if (!(failure instanceof NodeAnswerError && failure.code === NodeErrorCode.jobNotRunning)) throw failure
    })
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer)
  }
}
