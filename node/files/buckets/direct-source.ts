/**
 * Lets a provider download a dataset directly from an object store or web server. The requester chooses the host, so
 * the provider's host policy (the `dataHosts` setting) applies.
 */
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { BlobSource } from '../blob/source.ts'
import { WebClient } from '../web/web-client.ts'
import { type FileUrlFetcher, ObjectSource } from './object-source.ts'
import { hostAccess } from '../web/host-policy.ts'

/**
 * Returns undefined if the host policy forbids the server. The caller must close the source.
 * @param hosts from `HostPolicy.hostsFor`
 */
export function directSource(
  manifest: Manifest,
  requester: Pick<BlobSource, 'links'>,
  hosts: readonly string[],
  spoolDir: string
): BlobSource | undefined {
  const web = directClient(manifest.store ?? '', hosts, spoolDir)
  if (web === undefined) return undefined
  const { host, origin } = new URL(manifest.store ?? '')
  return new DirectSource(web, manifest, async (files, signal) => {
    const urls = (await requester.links?.(manifest.digest, files, signal)) ?? []
    if (urls.length === files.length && urls.every((url) => URL.parse(url)?.origin === origin)) return urls
    throw new BlobError(BlobErrorCode.malformed, `the requester sent no URLs of ${host}`)
  })
}

/** Returns undefined if the host policy forbids the URL's server. The caller must close the client. */
export function directClient(url: string, hosts: readonly string[], spoolDir: string): WebClient | undefined {
  const store = URL.parse(url)
  if (store === null || hostAccess(hosts, store) === 'refused') return undefined
  return new WebClient(store.host, { access: (to) => hostAccess(hosts, to), spoolDir })
}

/** Owns its connections, so that access granted for one server never carries over to another. */
class DirectSource extends ObjectSource {
  readonly #web: WebClient

  constructor(web: WebClient, manifest: Manifest, links: FileUrlFetcher) {
    super(web, manifest, links)
    this.#web = web
  }

  override close(): void {
    super.close()
    this.#web.close()
  }
}
