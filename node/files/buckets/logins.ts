/**
 * The AWS settings that commands have given to this node, by the URL that they are for. Jobs outlive a restart, so they are
 * in a file that only the owner can read.
 */
import { rmSync } from 'node:fs'
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { readJsonSync } from '../../core/text/json.ts'
import { refused } from './errors.ts'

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
  /** Absolute path of more certificates to trust. */
  caBundle?: string | undefined
}

/** A URL on one server. The same URL means other objects on another. Without an endpoint, the last login counts. */
export interface Location {
  url: string
  endpoint?: string | undefined
}

export class BucketLogins {
  readonly #file: string
  #logins: Array<BucketLogin & Location>

  constructor(file: string) {
    this.#file = file
    const stored = readJsonSync<{ logins?: Array<BucketLogin & Location> }>(file)
    this.#logins = stored?.logins ?? []
  }

  /** @throws BucketError */
  get({ url, endpoint }: Location): BucketLogin {
    const login = this.#logins.findLast((each) => each.url === url && each.endpoint === (endpoint ?? each.endpoint))
    if (login === undefined) throw refused(`the node has no AWS settings for this URL: run \`swarm data login ${url}\``)
    return login
  }

  set(urls: readonly string[], login: BucketLogin): void {
    const others = this.#logins.filter(({ url, endpoint }) => !urls.includes(url) || endpoint !== login.endpoint)
    this.#logins = [...others, ...urls.map((url) => ({ ...login, url }))].slice(-MAX_LOGINS)
    replaceFileSync(this.#file, JSON.stringify({ logins: this.#logins }))
  }

  clear(): void {
    this.#logins = []
    rmSync(this.#file, { force: true })
  }
}
