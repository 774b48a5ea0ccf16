/** The database behind libp2p's peer store. */
import { rename, rm } from 'node:fs/promises'
import { LevelDatastore } from 'datastore-level'
import { Level } from 'level'

/** Call `open` first. */
export type PeerStore = ReturnType<typeof createPeerStore>

type Key = Parameters<LevelDatastore['get']>[0]

/** Limit on the records that are held in memory while disk writes fail. */
const MAX_UNWRITTEN = 1000

/**
 * Falls back to memory when a write fails, so that a full disk does not disconnect the node. On a rejected write,
 * libp2p would drop new connections and fail to shut down cleanly.
 *
 * Reads ignore their abort signal. libp2p mistakes an aborted read for a missing record, and its read-modify-write
 * would then erase the peer's addresses.
 */
class PeerDatastore extends LevelDatastore {
  #unwritten = new Map<string, Uint8Array>()
  #onFailure: (reason: string) => void

  constructor(db: Level<string, Uint8Array>, onFailure: (reason: string) => void) {
    super(db)
    this.#onFailure = onFailure
  }

  override async get(key: Key): Promise<Uint8Array> {
    return this.#unwritten.get(String(key)) ?? (await super.get(key))
  }

  override async has(key: Key): Promise<boolean> {
    return this.#unwritten.has(String(key)) || (await super.has(key))
  }

  override async put(key: Key, value: Uint8Array): Promise<Key> {
    try {
      await super.put(key, value)
      this.#unwritten.delete(String(key))
    } catch (error) {
      // libp2p may still write during shutdown.
      if (this.db.status !== 'open') return key
      if (this.#unwritten.size === 0) this.#onFailure((error as Error).message)
      if (this.#unwritten.has(String(key)) || this.#unwritten.size < MAX_UNWRITTEN)
        this.#unwritten.set(String(key), value)
    }
    return key
  }

  override async delete(key: Key): Promise<void> {
    this.#unwritten.delete(String(key))
    await super.delete(key).catch((error: Error) => {
      if (this.db.status === 'open') this.#onFailure(error.message)
    })
  }
}

/**
 * `open` moves a corrupt store to `FOLDER.damaged` and creates an empty one. Peers can be rediscovered, so corruption
 * must not prevent startup.
 */
export function createPeerStore(
  folder: string,
  onFailure: (reason: string) => void = () => {},
  onDamage: (reason: string) => void = () => {}
) {
  const db = new Level<string, Uint8Array>(folder, { keyEncoding: 'utf8', valueEncoding: 'view' })
  return {
    datastore: new PeerDatastore(db, onFailure),
    open: async (): Promise<void> => {
      try {
        await db.open()
      } catch (error) {
        if (!isDamage(error)) throw error
        await rm(`${folder}.damaged`, { recursive: true, force: true })
        await rename(folder, `${folder}.damaged`)
        onDamage(`the peer store was corrupt and was moved to ${folder}.damaged`)
        await db.open()
      }
    },
    close: async () => await db.close()
  }
}

function isDamage(error: unknown): boolean {
  const { cause } = error as { cause?: { code?: unknown } }
  return cause?.code === 'LEVEL_CORRUPTION'
}
