/** The API keys with which guests use this node's services. */
import { hash, randomBytes, timingSafeEqual } from 'node:crypto'
import { Queue } from '../../core/queues.ts'
import { KEY_PREFIX } from '../../jobs/invitations/invitation.ts'
import { StateFile } from '../base/state-file.ts'
import { WorkloadError } from '../base/errors.ts'
import { Guest, type KeyPlan, type KeyRecord } from './guest.ts'

/** Usage is saved at most this often, so a crash loses at most this much of it. */
const SAVE_INTERVAL_MS = 5_000

/** A key as its owner sees it. */
export type KeyView = Omit<KeyRecord, 'digest' | 'day'>

export class Keys {
  readonly #file: StateFile<KeyRecord[]>
  readonly #now: () => number
  readonly #writeQueue = new Queue()
  #guests: Promise<Map<string, Guest>> | undefined
  #saveTimer: NodeJS.Timeout | undefined

  /** @param now the wall clock, in ms */
  constructor(file: string, now: () => number = Date.now) {
    this.#file = new StateFile(file, 'service')
    this.#now = now
  }

  /**
   * Creates a key. Only its hash is stored, so it is returned just this once.
   * @throws WorkloadError KEY_TAKEN
   */
  async add(plan: KeyPlan, kind: KeyRecord['kind']): Promise<{ key: string; view: KeyView }> {
    const guests = await this.#load()
    if (guests.has(plan.name)) {
      const message = `a key for ${plan.name} already exists: choose another name, or remove it with \`swarm serve key remove ${plan.name}\``
      throw new WorkloadError('service', 'KEY_TAKEN', message)
    }
    const key = KEY_PREFIX + randomBytes(24).toString('base64url')
    const initialUsage = { requests: 0, tokens: { prompt: 0, completion: 0 } }
    const record = { ...plan, ...initialUsage, kind, digest: digestOf(key).toString('hex'), createdAt: this.#now() }
    await this.#replace(plan.name, this.#createGuest(record))
    return { key, view: viewOf(record) }
  }

  /** The newest first. */
  async list(): Promise<KeyView[]> {
    const guests = await this.#load()
    return [...guests.values()].map(({ record }) => viewOf(record)).sort((a, b) => b.createdAt - a.createdAt)
  }

  /**
   * Revokes a key and aborts its requests in progress.
   * @throws WorkloadError KEY_UNKNOWN
   */
  async remove(name: string): Promise<void> {
    const guests = await this.#load()
    const guest = guests.get(name)
    if (guest === undefined) {
      const message = `there is no key for ${name}; \`swarm serve key list\` lists the keys`
      throw new WorkloadError('service', 'KEY_UNKNOWN', message)
    }
    await this.#replace(name, undefined)
    guest.revoke()
  }

  /** Finds the guest for a key in constant time, so that timing reveals nothing about other keys. */
  async find(key: string): Promise<Guest | undefined> {
    const digest = digestOf(key)
    const guests = [...(await this.#load()).values()]
    return guests.filter(({ record }) => timingSafeEqual(Buffer.from(record.digest, 'hex'), digest))[0]
  }

  /** Finds the guest whose key has this hash. */
  async withDigest(digest: string): Promise<Guest | undefined> {
    return [...(await this.#load()).values()].find(({ record }) => record.digest === digest)
  }

  /** Flushes unsaved usage. */
  async close(): Promise<void> {
    if (this.#saveTimer !== undefined) await this.#save().catch(() => {})
  }

  /** Schedules a save after a record has changed. */
  touch(): void {
    this.#saveTimer ??= setTimeout(() => void this.#save().catch(() => this.touch()), SAVE_INTERVAL_MS).unref()
  }

  async #load(): Promise<Map<string, Guest>> {
    this.#guests ??= this.#file
      .read()
      .then((records = []) => new Map(records.map((record) => [record.name, this.#createGuest(record)])))
    this.#guests.catch(() => (this.#guests = undefined))
    return await this.#guests
  }

  #createGuest(record: KeyRecord): Guest {
    return new Guest(record, this.#now, () => this.touch())
  }

  /** Sets or removes the guest with this name. Rolls back if the change cannot be saved. */
  async #replace(name: string, guest: Guest | undefined): Promise<void> {
    const guests = await this.#load()
    const previous = guests.get(name)
    const put = (one: Guest | undefined): unknown => (one === undefined ? guests.delete(name) : guests.set(name, one))
    put(guest)
    await this.#save().catch((error: unknown) => {
      put(previous)
      throw error
    })
  }

  async #save(): Promise<void> {
    clearTimeout(this.#saveTimer)
    this.#saveTimer = undefined
    await this.#writeQueue.run(async () => {
      await this.#file.save([...(await this.#load()).values()].map(({ record }) => record))
    })
  }
}

function digestOf(key: string): Buffer {
  return hash('sha256', key, 'buffer')
}

function viewOf({ digest: _, day: __, ...view }: KeyRecord): KeyView {
  return { ...view }
}
