/**
 * Resolves Hugging Face repositories and revisions to file lists (snapshots) for one lease, so that a name means the
 * same commit on all members and in all attempts.
 */
import type { ArrivingSet } from '../data/arriving-set.ts'
import { parsePinned } from '../models/address.ts'
import type { Repository } from '../models/hub-client.ts'
import type { RequesterHubRequest } from '../transfer/wire.ts'
import { cachedModelText } from '../../core/text/cached-model.ts'
import { Semaphore } from '../../core/semaphore.ts'
import type { HubAnswers } from './answers.ts'
import { HubFailure, type HubRetryOptions, retrying } from './failure.ts'
import { GIT_DIGEST, parseSnapshot, readSnapshot, type Snapshot } from './snapshot.ts'

/** The lists stay in the node's memory until the lease ends. */
const MAX_LISTS = 2048
const MAX_LIST_CHARS = 64 * 2 ** 20
const CONCURRENT_LISTS = 4
const SLOT_WAIT_MS = 3_600_000
/**
 * A failure is cached until the job has stopped requesting that revision for this long. Libraries treat any error for
 * an optional file as "absent", so the required files of the same load must fail too.
 */
const FAILURE_TTL_MS = 60_000
/** The requester's machine may be asleep, so it is retried for longer than a hub. */
const REQUESTER_RETRY_FACTOR = 10

/** A dataset from the job's `--data`. */
export type NamedSet = Pick<ArrivingSet, 'manifest' | 'whenComplete' | 'path'>

export interface CatalogOptions extends HubRetryOptions {
  /** Opens a repository on the hub that the provider's owner configured, without a token. */
  repository: (name: string) => Repository
  answers: HubAnswers
  /** Sends a request to the job's requester. Its `ask` field is the request type. */
  askRequester: (request: RequesterHubRequest) => Promise<unknown>
  /** The datasets from the job's `--data`. */
  sets: () => readonly NamedSet[]
  /** Called with a line for the job's log. */
  onNote: (text: string) => Promise<void>
}

interface Entry {
  snapshot: Promise<Snapshot>
  failedAtMs?: number
}

export class Catalog {
  readonly #options: CatalogOptions
  readonly #entries = new Map<string, Entry>()
  readonly #listingSlots = new Semaphore(CONCURRENT_LISTS)
  #totalChars = 0

  constructor(options: CatalogOptions) {
    this.#options = options
  }

  /** Resolves a revision to the snapshot that the job must use, taking pins and `--data` into account. */
  async resolve(repository: string, revision: string): Promise<Snapshot> {
    return await this.#memoize(keyOf('job', repository, revision), async () => {
      const found =
        (await this.#listAtRequester(repository, revision)) ?? (await this.publicSnapshot(repository, revision))
      const isPinned = found.commit === revision || (await this.#commitFromData(repository, revision)) !== undefined
      const commit = isPinned ? found.commit : await this.#pin(repository, revision, found)
      if (commit !== found.commit) {
        const advice = found.isCached ? '' : `. For the hub's current commit, pass revision="${found.commit}"`
        await this.#options.onNote(
          `hf:${repository}@${revision} stays at ${commit}, which this job or its workload loaded first${advice}`
        )
        return await this.resolve(repository, commit)
      }
      if (found.isCached) {
        await this.#options.onNote(cachedModelText({ repository, commit }))
        // This is only for the summary: a full commit hash must load without the requester.
        if (isPinned) await this.#options.askRequester(pinRequest(repository, commit, found)).catch(() => {})
      }
      this.#entries.set(keyOf('job', repository, commit), { snapshot: Promise.resolve(found) })
      return found
    })
  }

  /** The public snapshot from the provider's hub. Only its digests may be used to look up files in the shared cache. */
  async publicSnapshot(repository: string, revision: string): Promise<Snapshot> {
    return await this.#memoize(keyOf('hub', repository, revision), async () => {
      const { answers } = this.#options
      const list = async (): Promise<Buffer> => Buffer.from(JSON.stringify(await this.#listAtHub(repository, revision)))
      const { bytes, isCached } = await answers.ask(repository, `list ${revision}`, list)
      const found = { ...(JSON.parse(bytes.toString()) as Snapshot), isCached }
      if (isCached) this.#totalChars += bytes.length
      else await answers.remember(repository, `list ${found.commit}`, bytes)
      this.#entries.set(keyOf('hub', repository, found.commit), { snapshot: Promise.resolve(found) })
      return found
    })
  }

  /** The `--data` datasets that come from this repository. */
  async datasetsFrom(repository: string): Promise<Array<{ set: NamedSet; commit: string }>> {
    const matches = this.#options.sets().map(async (set) => {
      const pinned = parsePinned((await set.manifest()).hub ?? '')
      return pinned?.repository.toLowerCase() === repository.toLowerCase() ? [{ set, commit: pinned.commit }] : []
    })
    return (await Promise.all(matches)).flat()
  }

  /** If `--data` has exactly one commit of the repository, the default revision `main` resolves to it. */
  async #commitFromData(repository: string, revision: string): Promise<string | undefined> {
    const commits = new Set((await this.datasetsFrom(repository)).map(({ commit }) => commit))
    return revision === 'main' && commits.size === 1 ? [...commits][0] : undefined
  }

  /**
   * Gets the snapshot of a `--data` repository from the requester, which has the full file list. A dataset's manifest
   * has only some files, so it cannot show that a file is absent.
   */
  async #listAtRequester(repository: string, requestedRevision: string): Promise<Snapshot | undefined> {
    if ((await this.datasetsFrom(repository)).length === 0) return undefined
    const revision = (await this.#commitFromData(repository, requestedRevision)) ?? requestedRevision
    const found = await this.#retryRequester(async () => {
      try {
        return await this.#withinLimits(async () => {
          const response = await this.#options.askRequester({ ask: 'list', repository, revision })
          return response === null ? undefined : parseSnapshot(response)
        })
      } catch (error) {
        // Fall back to the provider's hub only for a commit hash, since a branch or tag may differ between hubs.
        if (!GIT_DIGEST.safeParse(revision).success) throw error
        return await this.#listAtHub(repository, revision).catch(async () => await Promise.reject(error))
      }
    })
    return found ?? (await this.publicSnapshot(repository, revision))
  }

  async #listAtHub(repository: string, revision: string): Promise<Snapshot> {
    return await this.#withinLimits(async () => await readSnapshot(this.#options.repository(repository), revision))
  }

  /**
   * Proposes a commit for a revision to the requester. Returns the pinned commit, which differs if another one was
   * proposed first.
   */
  async #pin(repository: string, revision: string, found: Snapshot): Promise<string> {
    const request = pinRequest(repository, revision, found)
    return await this.#retryRequester(async () => GIT_DIGEST.parse(await this.#options.askRequester(request)))
  }

  async #retryRequester<T>(sendRequest: () => Promise<T>): Promise<T> {
    const { signal, patienceMs } = this.#options
    return await retrying({ signal, patienceMs: REQUESTER_RETRY_FACTOR * patienceMs }, sendRequest).catch(
      (error: Error) => {
        if (error instanceof HubFailure) throw error
        throw new HubFailure(`your node did not resolve it: keep it online, and run the job again (${error.message})`)
      }
    )
  }

  async #withinLimits<T>(fetchListing: () => Promise<T>): Promise<T> {
    if (!(await this.#listingSlots.acquire(1, SLOT_WAIT_MS, this.#options.signal))) throw listLimitError()
    try {
      if (this.#totalChars > MAX_LIST_CHARS) throw listLimitError()
      const found = await fetchListing()
      this.#totalChars += JSON.stringify(found ?? null).length
      return found
    } finally {
      this.#listingSlots.release()
    }
  }

  async #memoize(key: string, fetchSnapshot: () => Promise<Snapshot>): Promise<Snapshot> {
    let entry = this.#entries.get(key)
    if (entry === undefined && this.#entries.size >= MAX_LISTS) throw listLimitError()
    if (entry === undefined || performance.now() - (entry.failedAtMs ?? Infinity) > FAILURE_TTL_MS) {
      entry = { snapshot: fetchSnapshot() }
      this.#entries.set(key, entry)
    }
    try {
      return await entry.snapshot
    } catch (error) {
      entry.failedAtMs = performance.now()
      throw error
    }
  }
}

function pinRequest(repository: string, revision: string, { commit, isCached }: Snapshot): RequesterHubRequest {
  return { ask: 'pin', repository, revision, commit, ...(isCached && { isCached }) }
}

function keyOf(view: 'job' | 'hub', repository: string, revision: string): string {
  return `${view} ${repository.toLowerCase()}@${revision}`
}

function listLimitError(): HubFailure {
  return new HubFailure('the job has listed too many repositories or files: split it, or add `--egress internet`')
}
