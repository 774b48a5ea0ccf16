/** Chooses the URL to show for a job's web UI: its Ray dashboard or its notebook. */
import type { PageAddress } from '../http/dashboards.ts'
import type { Sink } from '../terminal/output.ts'

/**
 * Prefers `page`, the URL on the job's own subdomain of localhost, so that it shares no cookies with other local sites.
 */
export function forBrowser({ url, page }: Pick<PageAddress, 'url' | 'page'>): string {
  // Safari does not resolve subdomains of localhost.
  return process.platform === 'darwin' ? url : page
}

/** A terminal gets the browser URL. A pipe gets the plain one, since few programs resolve subdomains of localhost. */
export function urlForOutput(
  { isTerminal }: Pick<Sink, 'isTerminal'>,
  address: Parameters<typeof forBrowser>[0]
): string {
  return isTerminal ? forBrowser(address) : address.url
}
