/**
 * The requester's side of the job's hub proxy. It pins revisions, and reads the `--data` repositories with its own
 * token.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { unlessMissing } from '../../core/disk/missing.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { Queue } from '../../core/queues.ts'
import type { CachedModel } from '../../core/text/cached-model.ts'
import type { JobOrigin } from '../data/dataset-use.ts'
import type { JobData } from '../data/own-sets.ts'
import { isHubAddress, isRevision, parseHubAddress } from '../models/address.ts'
import type { Models } from '../models/models.ts'
import { TransferError, TransferErrorCode } from '../transfer/errors.ts'
import type { RequesterHubRequest } from '../transfer/wire.ts'
import { refusalCode } from './failure.ts'
import { readSmallFile, readSnapshot } from './snapshot.ts'

const MAX_PINS = 4096
/** Shorter than the member's idle timeout. */
const HUB_TIMEOUT_MS = 18_000

export interface RequesterHubOptions {
  config: { dataDir: string }
  models: Pick<Models, 'ownRepository'>
  files: {
    get(job: JobId): { data?: ReadonlyArray<Pick<JobData, 'root' | 'hub'>>; origin?: JobOrigin } | undefined
    pinsFile(job: JobId): string
    addCachedModel(job: JobId, model: CachedModel): Promise<void>
  }
}

export class RequesterHub {
  readonly #options: RequesterHubOptions
  readonly #pinQueue = new Queue()

  constructor(options: RequesterHubOptions) {
    this.#options = options
  }

  /**
   * Handles a request from a member of the job. Its `ask` field is the request type. Returns null if the job has no
   * access to the requested resource.
   */
  async answer(job: JobId, request: RequesterHubRequest): Promise<unknown> {
    if (request.ask === 'pin') return await this.#pinQueue.run(async () => await this.#pin(job, request))
    return await this.#read(job, request).catch((error: Error) => {
      if (refusalCode(error) !== undefined) return null
      throw new TransferError(TransferErrorCode.failed, `no answer from its hub for hf:${request.repository}`)
    })
  }

  /** Pins a revision to a commit. The first commit proposed by any job of a workload wins. */
  async #pin(
    job: JobId,
    { repository, revision, commit, isCached }: RequesterHubRequest & { ask: 'pin' }
  ): Promise<string> {
    const { config, files } = this.#options
    const workloadPinsFile = files.get(job)?.origin?.pins
    const file = workloadPinsFile === undefined ? files.pinsFile(job) : join(config.dataDir, workloadPinsFile)
    const pins = JSON.parse((await readFile(file, 'utf8').catch(unlessMissing)) ?? '{}') as Record<string, string>
    const name = `${repository.toLowerCase()}@${revision}`
    const pinned = pins[name]
    // The name is a peer's text, and ends up in a warning.
    if (isCached === true && (pinned ?? commit) === commit && /^[\w./-]+$/.test(repository))
      await files.addCachedModel(job, { repository, commit })
    if (pinned !== undefined) return pinned
    if (Object.keys(pins).length >= MAX_PINS)
      throw new TransferError(TransferErrorCode.tooLarge, `a job or workload can load at most ${MAX_PINS} repositories`)
    await replaceFile(file, JSON.stringify({ ...pins, [name]: commit }))
    return commit
  }

  async #read(job: JobId, request: Exclude<RequesterHubRequest, { ask: 'pin' }>): Promise<unknown> {
    const { files, models } = this.#options
    const datasets = (files.get(job)?.data ?? [])
      .flatMap(({ root, hub }) => (isHubAddress(root) ? [{ ...parseHubAddress(root), hub }] : []))
      .filter(({ repository }) => repository.toLowerCase() === request.repository.toLowerCase())
    const [first] = datasets
    if (first === undefined || !isRevision(request.revision)) return null
    const repository = models.ownRepository(first.repository, first.hub, AbortSignal.timeout(HUB_TIMEOUT_MS))
    const snapshot = await readSnapshot(repository, request.revision)
    const datasetsAtCommit = datasets.filter(({ revision }) => revision === snapshot.commit)
    if (datasetsAtCommit.length === 0) return null
    if (request.ask === 'list') return snapshot
    // If the user selected files with a pattern, they have not agreed to send the others.
    const isAllowed =
      datasetsAtCommit.some((set) => set.files === '') && snapshot.files.some(({ path }) => path === request.path)
    return isAllowed ? (await readSmallFile(repository, snapshot.commit, request.path)).toString('base64') : null
  }
}
