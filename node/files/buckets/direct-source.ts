/** A store as a source for a lease. The requester chooses the host, so the host policy applies. */
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { BlobSource } from '../blob/source.ts'
import { WebClient } from '../web/web-client.ts'
import { type Links, ObjectSource } from './object-source.ts'
import { hostAccess } from '../web/host-policy.ts'

/**
 * Undefined if this node may not ask that server. The caller closes the source.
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

/** Undefined if this node may not ask the server of that URL. The caller closes the client. */
export function directClient(url: string, hosts: readonly string[], spoolDir: string): WebClient | undefined {
  const store = URL.parse(url)
  if (store === null || hostAccess(hosts, store) === 'refused') return undefined
  return new WebClient(store.host, { access: (to) => hostAccess(hosts, to), spoolDir })
}

/** Owns its connections, so that nothing that one server was allowed carries over to another. */
class DirectSource extends ObjectSource {
  readonly #web: WebClient

  constructor(web: WebClient, manifest: Manifest, links: Links) {
    super(web, manifest, links)
    this.#web = web
  }

  override close(): void {
    super.close()
    this.#web.close()
  }
}
