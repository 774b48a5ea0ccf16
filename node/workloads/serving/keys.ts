/** The keys with which other people use services of this node. */
import { hash, randomBytes, timingSafeEqual } from 'node:crypto'
import { Queue } from '../../core/queues.ts'
import { StateFile } from '../base/state-file.ts'
import { WorkloadError } from '../base/errors.ts'
import { Guest, type KeyPlan, type KeyRecord } from './guest.ts'

/** Usage is written at most this often. A crash loses no more of it. */
const SAVE_MS = 5_000

/** A key as its owner sees it. */
export type KeyView = Omit<KeyRecord, 'digest' | 'day'>

export class Keys {
  readonly #file: StateFile<KeyRecord[]>
  readonly #now: () => number
  readonly #writing = new Queue()
  #guests: Promise<Map<string, Guest>> | undefined
  #saving: NodeJS.Timeout | undefined

  /** @param now wall clock, ms */
  constructor(file: string, now: () => number = Date.now) {
    this.#file = new StateFile(file, 'service')
    this.#now = now
  }

  /** Makes a key. It is not stored, so this is the only time that it can be read. @throws EntryError KEY_TAKEN */
  async add(plan: KeyPlan, kind: KeyRecord['kind']): Promise<{ key: string; view: KeyView }> {
    const guests = await this.#load()
    if (guests.has(plan.name)) {
      const message = `a key for ${plan.name} already exists: choose another name, or remove it with \`swarm serve key remove ${plan.name}\``
      throw new WorkloadError('service', 'KEY_TAKEN', message)
    }
    const key = `swarm-${randomBytes(24).toString('base64url')}`
    const used = { requests: 0, tokens: { prompt: 0, completion: 0 } }
    const record = { ...plan, ...used, kind, digest: digestOf(key).toString('hex'), createdAt: this.#now() }
    await this.#replace(plan.name, this.#guest(record))
    return { key, view: viewOf(record) }
  }

  /** The newest first. */
  async list(): Promise<KeyView[]> {
    const guests = await this.#load()
    return [...guests.values()].map(({ record }) => viewOf(record)).sort((a, b) => b.createdAt - a.createdAt)
  }

  /** Who has it gets in no more, and requests under way end. @throws EntryError KEY_UNKNOWN */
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

  /** Whose key this is. How long that takes says nothing about other keys. */
  async find(key: string): Promise<Guest | undefined> {
    const digest = digestOf(key)
    const guests = [...(await this.#load()).values()]
    return guests.filter(({ record }) => timingSafeEqual(Buffer.from(record.digest, 'hex'), digest))[0]
  }

  /** Whose key has this checksum. */
  async withDigest(digest: string): Promise<Guest | undefined> {
    return [...(await this.#load()).values()].find(({ record }) => record.digest === digest)
  }

  /** Writes what is not written yet. */
  async close(): Promise<void> {
    if (this.#saving !== undefined) await this.#save().catch(() => {})
  }

  /** Says that a record has changed. It is written soon. */
  touch(): void {
    this.#saving ??= setTimeout(() => void this.#save().catch(() => this.touch()), SAVE_MS).unref()
  }

  async #load(): Promise<Map<string, Guest>> {
    this.#guests ??= this.#file
      .read()
      .then((records = []) => new Map(records.map((record) => [record.name, this.#guest(record)])))
    this.#guests.catch(() => (this.#guests = undefined))
    return await this.#guests
  }

  #guest(record: KeyRecord): Guest {
    return new Guest(record, this.#now, () => this.touch())
  }

  /** Lets somebody in by this name, or nobody. If that cannot be saved, all is as before. */
  async #replace(name: string, guest: Guest | undefined): Promise<void> {
    const guests = await this.#load()
    const before = guests.get(name)
    const put = (one: Guest | undefined): unknown => (one === undefined ? guests.delete(name) : guests.set(name, one))
    put(guest)
    await this.#save().catch((error: unknown) => {
      put(before)
      throw error
    })
  }

  async #save(): Promise<void> {
    clearTimeout(this.#saving)
    this.#saving = undefined
    await this.#writing.run(async () => {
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
