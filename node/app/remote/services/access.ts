/**
 * The places where the user's guests may have access. Keys and an open port outlast the services of their place, so a
 * place is remembered until it confirms that it has none.
 */
import { existsSync } from 'node:fs'
import { readdir, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { stateDir } from '../../../core/config/paths.ts'
import { makeFolder } from '../../../core/disk/folder.ts'
import { replaceFile } from '../../../core/disk/replace-file.ts'

const OWNER_KEY = /^(?:owner|standby)\.[0-9a-f]{16}$/

export const ACCESS_KINDS = ['keys', 'port'] as const
export type AccessKind = (typeof ACCESS_KINDS)[number]

/** Whether this is the key with which a node joins its user's own service. */
export function isOwnerKey(name: string): boolean {
  return OWNER_KEY.test(name)
}

/** Has an empty file for each place, so that concurrent commands lose no change. */
export class AccessRecord {
  readonly #folder: string

  /** @param peer this machine's node */
  constructor(peer: string, kind: AccessKind) {
    this.#folder = join(stateDir(), 'remote', 'access', peer, kind)
  }

  async places(): Promise<string[]> {
    const files = existsSync(this.#folder) ? await readdir(this.#folder) : []
    return files.filter((file) => file.endsWith('.place')).map((file) => decodeURIComponent(basename(file, '.place')))
  }

  async add(place: string): Promise<void> {
    await makeFolder(this.#folder)
    await replaceFile(this.#fileOf(place), '')
  }

  async delete(place: string): Promise<void> {
    await rm(this.#fileOf(place), { force: true })
  }

  #fileOf(place: string): string {
    return join(this.#folder, `${encodeURIComponent(place)}.place`)
  }
}
