/**
 * Tokens that a person's commands have given to this node, by the server for which each is. They outlive a restart, since
 * services go on after it, in a file that only the owner can read. They go to that server alone, and to no provider.
 */
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { readJsonSync } from '../../core/text/json.ts'

/** What can stand in a header. Clouds have tokens of several KiB. */
export const TOKEN: RegExp = /^[\x21-\x7e]{1,8192}$/

export class StoredTokens {
  readonly #file: string | undefined
  readonly #tokens: Map<string, string>

  /** @param file without one, nothing outlives the process */
  constructor(file?: string) {
    this.#file = file
    const found = file === undefined ? {} : readJsonSync<Record<string, string>>(file)
    this.#tokens = new Map(Object.entries(found ?? {}).filter(([, token]) => TOKEN.test(token)))
  }

  get(server: string): string | undefined {
    return this.#tokens.get(server)
  }

  /** Returns whether it is another one than before. */
  set(server: string, token: string): boolean {
    if (!TOKEN.test(token) || this.#tokens.get(server) === token) return false
    this.#tokens.set(server, token)
    this.#save()
    return true
  }

  delete(server: string): void {
    if (this.#tokens.delete(server)) this.#save()
  }

  #save(): void {
    if (this.#file !== undefined) replaceFileSync(this.#file, JSON.stringify(Object.fromEntries(this.#tokens)))
  }
}
