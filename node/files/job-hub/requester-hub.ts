/** The requester's part in a job's hub: it pins revisions, and reads the repositories of `--data` with its own token. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { unlessMissing } from '../../core/disk/missing.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { Queue } from '../../core/queues.ts'
import type { JobOrigin } from '../data/dataset-use.ts'
import type { JobData } from '../data/own-sets.ts'
import { isHubAddress, isRevision, parseHubAddress } from '../models/address.ts'
import type { Models } from '../models/models.ts'
import { TransferError, TransferErrorCode } from '../transfer/errors.ts'
import type { HubQuestion } from '../transfer/wire.ts'
import { refusalCode } from './failure.ts'
import { readSmallFile, readSnapshot } from './snapshot.ts'

const MAX_PINS = 4096
/** Shorter than the silence after which a member gives up. */
const ASK_MS = 18_000

export interface RequesterHubOptions {
  config: { dataDir: string }
  models: Pick<Models, 'ownRepository'>
  files: {
    get(job: JobId): { data?: ReadonlyArray<Pick<JobData, 'root' | 'hub'>>; origin?: JobOrigin } | undefined
    pinsFile(job: JobId): string
  }
}

export class RequesterHub {
  readonly #options: RequesterHubOptions
  readonly #pinning = new Queue()

  constructor(options: RequesterHubOptions) {
    this.#options = options
  }

  /** Answers a member of the job. Null means that the job has no access to what it asked for. */
  async answer(job: JobId, question: HubQuestion): Promise<unknown> {
    if (question.ask === 'pin') return await this.#pinning.run(async () => await this.#pin(job, question))
    return await this.#read(job, question).catch((error: Error) => {
      if (refusalCode(error) !== undefined) return null
      throw new TransferError(TransferErrorCode.failed, `no answer from its hub for hf:${question.repository}`)
    })
  }

  /** The first proposal wins, among all jobs of a workload. */
  async #pin(job: JobId, { repository, revision, commit }: HubQuestion & { ask: 'pin' }): Promise<string> {
    const { config, files } = this.#options
    const ofWorkload = files.get(job)?.origin?.pins
    const file = ofWorkload === undefined ? files.pinsFile(job) : join(config.dataDir, ofWorkload)
    const pins = JSON.parse((await readFile(file, 'utf8').catch(unlessMissing)) ?? '{}') as Record<string, string>
    const name = `${repository.toLowerCase()}@${revision}`
    const pinned = pins[name]
    if (pinned !== undefined) return pinned
    if (Object.keys(pins).length >= MAX_PINS)
      throw new TransferError(TransferErrorCode.tooLarge, `a job or workload can load at most ${MAX_PINS} repositories`)
    await replaceFile(file, JSON.stringify({ ...pins, [name]: commit }))
    return commit
  }

  async #read(job: JobId, question: Exclude<HubQuestion, { ask: 'pin' }>): Promise<unknown> {
    const { files, models } = this.#options
    const named = (files.get(job)?.data ?? [])
      .flatMap(({ root, hub }) => (isHubAddress(root) ? [{ ...parseHubAddress(root), hub }] : []))
      .filter(({ repository }) => repository.toLowerCase() === question.repository.toLowerCase())
    const [first] = named
    if (first === undefined || !isRevision(question.revision)) return null
    const repository = models.ownRepository(first.repository, first.hub, AbortSignal.timeout(ASK_MS))
    const snapshot = await readSnapshot(repository, question.revision)
    const sets = named.filter(({ revision }) => revision === snapshot.commit)
    if (sets.length === 0) return null
    if (question.ask === 'list') return snapshot
    // Whoever chose files with a pattern has not agreed to send the others.
    const isAllowed = sets.some((set) => set.files === '') && snapshot.files.some(({ path }) => path === question.path)
    return isAllowed ? (await readSmallFile(repository, snapshot.commit, question.path)).toString('base64') : null
  }
}
