/**
 * The registry logins that commands have given to this node, by repository. Those from a file such as Docker's `config.json`
 * are stored, since services go on after a restart. Those from a credential helper stay in memory.
 */
import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { StoredTokens } from '../web/stored-tokens.ts'
import { readJsonSync } from '../../core/text/json.ts'
import { type Login, parseLogin } from './login.ts'
import { makeFolderSync } from '../../core/disk/folder.ts'

/** Version 0.3.0 stored all logins in it, without saying which came from a helper. */
const EARLIER_FILE = 'logins.json'
const FILE = 'file-logins.json'

export class GivenLogins {
  readonly #dir: string
  readonly #stored: StoredTokens
  readonly #inMemory = new Map<string, string>()

  constructor(dir: string) {
    this.#dir = dir
    this.#stored = new StoredTokens(join(dir, FILE))
    const earlier = join(dir, EARLIER_FILE)
    if (!existsSync(earlier)) return
    for (const [repository, text] of Object.entries(readJsonSync<object>(earlier) ?? {}))
      this.#inMemory.set(repository, String(text))
    rmSync(earlier, { force: true })
  }

  get(repository: string): Login | undefined {
    return parseLogin(this.#textOf(repository) ?? '')
  }

  /** @param text as `loginText` writes it @returns whether it is another login than before */
  set(repository: string, text: string): boolean {
    const login = parseLogin(text)
    if (login === undefined) return false
    const before = this.#textOf(repository)
    if (login.isFromHelper) {
      this.#inMemory.set(repository, text)
      this.#stored.delete(repository)
    } else {
      makeFolderSync(this.#dir, 0o700)
      this.#stored.set(repository, text)
      this.#inMemory.delete(repository)
    }
    return this.#textOf(repository) !== before
  }

  #textOf(repository: string): string | undefined {
    return this.#inMemory.get(repository) ?? this.#stored.get(repository)
  }
}
