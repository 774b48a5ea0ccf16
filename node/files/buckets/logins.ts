/**
 * Stores the AWS settings (logins) that CLI commands have passed to this node, keyed by URL. Jobs outlive a restart, so
 * the settings are saved in a file that only its owner can read.
 */
import { rmSync } from 'node:fs'
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { refused } from './errors.ts'
import { readState } from '../../core/state/state-files.ts'

const MAX_LOGINS = 1000

export interface BucketKeys {
  accessKeyId: string
  secretAccessKey: string
  sessionToken?: string | undefined
}

export interface BucketLogin {
  /** '' for AWS. */
  endpoint: string
  region: string
  /** Absent for public buckets. */
  keys?: BucketKeys | undefined
  addressing?: 'path' | 'virtual' | undefined
  /** The absolute path of a file with additional CA certificates. */
  caBundle?: string | undefined
}

/**
 * A URL and its endpoint: the same URL names different objects on different servers. Without an endpoint, the most
 * recent login applies.
 */
export interface Location {
  url: string
  endpoint?: string | undefined
}

export class BucketLogins {
  readonly #file: string
  #logins: Array<BucketLogin & Location>
  /** For each login, a map from the logins stored by the same `set` call to the ones they replaced. */
  readonly #replaced = new WeakMap<BucketLogin, Map<BucketLogin, BucketLogin & Location>>()

  constructor(file: string) {
    this.#file = file
    const stored = readState<{ logins: Array<BucketLogin & Location> }>(file, 'bucket-logins.json')
    this.#logins = stored?.logins ?? []
  }

  get all(): ReadonlyArray<BucketLogin & Location> {
    return this.#logins
  }

  /** @throws BucketError */
  get({ url, endpoint }: Location): BucketLogin {
    const login = this.#logins.findLast((each) => each.url === url && each.endpoint === (endpoint ?? each.endpoint))
    if (login === undefined) throw refused(`the node has no AWS settings for this URL: run \`swarm data login ${url}\``)
    return login
  }

  set(urls: readonly string[], login: BucketLogin): void {
    const others = this.#logins.filter(({ url, endpoint }) => !urls.includes(url) || endpoint !== login.endpoint)
    const added = urls.map((url) => ({ ...login, url }))
    const replaced = new Map<BucketLogin, BucketLogin & Location>()
    for (const each of added) {
      this.#replaced.set(each, replaced)
      const previous = this.#logins.find(({ url, endpoint }) => url === each.url && endpoint === each.endpoint)
      if (previous !== undefined) replaced.set(each, { ...previous })
    }
    this.#save([...others, ...added].slice(-MAX_LOGINS))
  }

  /**
   * Restores the logins replaced by the `set` call that stored this one, so that a command with wrong keys cannot break
   * running jobs.
   */
  revert(login: BucketLogin): void {
    const replaced = this.#replaced.get(login)
    this.#save(this.#logins.map((each) => replaced?.get(each) ?? each))
  }

  /** Deletes the logins of all other URLs. */
  retain(urls: readonly string[]): void {
    const kept = this.#logins.filter(({ url }) => urls.includes(url))
    if (kept.length < this.#logins.length) this.#save(kept)
  }

  #save(logins: Array<BucketLogin & Location>): void {
    this.#logins = logins
    if (logins.length === 0) rmSync(this.#file, { force: true })
    else replaceFileSync(this.#file, JSON.stringify({ logins }))
  }
}
