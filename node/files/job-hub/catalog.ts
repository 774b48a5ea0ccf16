/** Resolves names to file lists for one lease, so that a name means the same commit on all members and in all attempts. */
import type { ArrivingSet } from '../data/arriving-set.ts'
import { parsePinned } from '../models/address.ts'
import type { Repository } from '../models/hub-client.ts'
import { TransferError, TransferErrorCode } from '../transfer/errors.ts'
import type { HubQuestion } from '../transfer/wire.ts'
import { Semaphore } from '../../core/semaphore.ts'
import { HubFailure, type Patience, retrying } from './failure.ts'
import { GIT_DIGEST, parseSnapshot, readSnapshot, type Snapshot } from './snapshot.ts'

/** The lists stay in the node's memory until the lease ends. */
const MAX_LISTS = 2048
const MAX_LIST_CHARS = 64 * 2 ** 20
const CONCURRENT_LISTS = 4
const SLOT_WAIT_MS = 3_600_000
/**
 * A failure is repeated until the job has not asked for this long. Libraries take any error for an optional file to mean
 * that it is absent, so the required files of the same load have to fail too.
 */
const FAILURE_QUIET_MS = 60_000
/** A requester may be asleep, so it gets more time than a hub. */
const REQUESTER_PATIENCE_FACTOR = 10

export type NamedSet = Pick<ArrivingSet, 'manifest' | 'whenComplete' | 'path'>

export interface CatalogOptions extends Patience {
  /** A repository at the owner's hub, without a token. */
  repository: (name: string) => Repository
  askRequester: (question: HubQuestion) => Promise<unknown>
  /** The job's `--data`. */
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
  readonly #listing = new Semaphore(CONCURRENT_LISTS)
  #chars = 0

  constructor(options: CatalogOptions) {
    this.#options = options
  }

  /** The repository as the job sees it. */
  async resolve(repository: string, revision: string): Promise<Snapshot> {
    return await this.#once(keyOf('job', repository, revision), async () => {
      const found = (await this.#ofRequester(repository, revision)) ?? (await this.atHub(repository, revision))
      const isFixed = found.commit === revision || (await this.#namedCommit(repository, revision)) !== undefined
      const commit = isFixed ? found.commit : await this.#pin(repository, revision, found.commit)
      if (commit !== found.commit) {
        await this.#options.onNote(
          `hf:${repository}@${revision} stays at ${commit}, which this job or its workload loaded first. For the hub's current commit, pass revision="${found.commit}"`
        )
        return await this.resolve(repository, commit)
      }
      this.#entries.set(keyOf('job', repository, commit), { snapshot: Promise.resolve(found) })
      return found
    })
  }

  /** The repository as the owner's hub shows it to everyone. Only these digests may select files of the shared cache. */
  async atHub(repository: string, revision: string): Promise<Snapshot> {
    return await this.#once(keyOf('hub', repository, revision), async () => {
      const found = await retrying(this.#options, async () => await this.#listAtHub(repository, revision))
      this.#entries.set(keyOf('hub', repository, found.commit), { snapshot: Promise.resolve(found) })
      return found
    })
  }

  /** The sets of `--data` that come from this repository. */
  async named(repository: string): Promise<Array<{ set: NamedSet; commit: string }>> {
    const named = this.#options.sets().map(async (set) => {
      const pinned = parsePinned((await set.manifest()).hub ?? '')
      return pinned?.repository.toLowerCase() === repository.toLowerCase() ? [{ set, commit: pinned.commit }] : []
    })
    return (await Promise.all(named)).flat()
  }

  /** `--data` decides what a name without a revision means. */
  async #namedCommit(repository: string, revision: string): Promise<string | undefined> {
    const commits = new Set((await this.named(repository)).map(({ commit }) => commit))
    return revision === 'main' && commits.size === 1 ? [...commits][0] : undefined
  }

  /** A set has only some files, so its manifest cannot tell that a file is absent. The requester has the whole list. */
  async #ofRequester(repository: string, asked: string): Promise<Snapshot | undefined> {
    if ((await this.named(repository)).length === 0) return undefined
    const revision = (await this.#namedCommit(repository, asked)) ?? asked
    const found = await this.#withRequester(async () => {
      try {
        return await this.#counted(async () => {
          const answer = await this.#options.askRequester({ ask: 'list', repository, revision })
          return answer === null ? undefined : parseSnapshot(answer)
        })
      } catch (error) {
        // Only a commit is sure to be the same at another hub.
        if (!GIT_DIGEST.safeParse(revision).success) throw error
        return await this.#listAtHub(repository, revision).catch(async () => await Promise.reject(error))
      }
    })
    return found ?? (await this.atHub(repository, revision))
  }

  async #listAtHub(repository: string, revision: string): Promise<Snapshot> {
    return await this.#counted(async () => await readSnapshot(this.#options.repository(repository), revision))
  }

  async #pin(repository: string, revision: string, commit: string): Promise<string> {
    const question = { ask: 'pin', repository, revision, commit } as const
    return await this.#withRequester(async () => GIT_DIGEST.parse(await this.#options.askRequester(question)))
  }

  async #withRequester<T>(ask: () => Promise<T>): Promise<T> {
    const { signal, patienceMs } = this.#options
    const once = async (): Promise<T> =>
      await ask().catch((error: unknown) => {
        const isOld = error instanceof TransferError && error.code === TransferErrorCode.badRequest
        throw isOld ? new HubFailure('the node that submitted the job is too old: update Swarm there') : error
      })
    return await retrying({ signal, patienceMs: REQUESTER_PATIENCE_FACTOR * patienceMs }, once).catch(
      (error: Error) => {
        if (error instanceof HubFailure) throw error
        throw new HubFailure(`your node did not resolve it: keep it online, and run the job again (${error.message})`)
      }
    )
  }

  async #counted<T>(list: () => Promise<T>): Promise<T> {
    if (!(await this.#listing.acquire(1, SLOT_WAIT_MS, this.#options.signal))) throw tooMany()
    try {
      if (this.#chars > MAX_LIST_CHARS) throw tooMany()
      const found = await list()
      this.#chars += JSON.stringify(found ?? null).length
      return found
    } finally {
      this.#listing.release()
    }
  }

  async #once(key: string, list: () => Promise<Snapshot>): Promise<Snapshot> {
    let entry = this.#entries.get(key)
    if (entry === undefined && this.#entries.size >= MAX_LISTS) throw tooMany()
    if (entry === undefined || performance.now() - (entry.failedAtMs ?? Infinity) > FAILURE_QUIET_MS) {
      entry = { snapshot: list() }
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

function keyOf(view: 'job' | 'hub', repository: string, revision: string): string {
  return `${view} ${repository.toLowerCase()}@${revision}`
}

function tooMany(): HubFailure {
  return new HubFailure('the job has listed too many repositories or files: split it, or add `--egress internet`')
}
