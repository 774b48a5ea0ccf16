/**
 * A store as a source for a lease. The requester chooses the host, so the rules for registries apply: public addresses and
 * TLS only, unless the owner of this node has named it.
 */
import { allowsRegistry, namesRegistry } from '../../../protocol/fit/image.ts'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { BlobSource } from '../blob/source.ts'
import { WebClient } from '../web/web-client.ts'
import { type Links, ObjectSource } from './object-source.ts'

/**
 * Undefined if this node may not ask that server. The caller closes the source.
 * @param hosts the setting `dataHosts`
 */
export function directSource(
  manifest: Manifest,
  requester: Pick<BlobSource, 'links'>,
  hosts: readonly string[],
  spoolDir: string
): BlobSource | undefined {
  const store = URL.parse(manifest.store ?? '')
  if (store === null || !allowsRegistry(hosts, store.host)) return undefined
  const { host, origin, protocol } = store
  if (protocol !== 'https:' && !hosts.includes(origin)) return undefined
  const web = new WebClient(host, { chosen: namesRegistry(hosts, host) ? host : undefined, spoolDir })
  return new DirectSource(web, manifest, async (files, signal) => {
    const urls = (await requester.links?.(manifest.digest, files, signal)) ?? []
    if (urls.length === files.length && urls.every((url) => URL.parse(url)?.origin === origin)) return urls
    throw new BlobError(BlobErrorCode.malformed, `the requester sent no URLs of ${host}`)
  })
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
