/** How the address of a job's page is shown: its Ray dashboard, or its notebook. */
import type { PageAddress } from '../http/dashboards.ts'
import type { Sink } from '../terminal/output.ts'

/** The address of a job's page under a name of its own, so that it shares no cookies with other pages of this machine. */
export function forBrowser({ url, page }: Pick<PageAddress, 'url'> & Partial<PageAddress>): string {
  // Safari does not know names below localhost, and a node of version 0.2.0 gives none.
  return process.platform === 'darwin' ? url : (page ?? url)
}

/** What a person can click on. A program gets the plain address, since few of them know names below localhost. */
export function printed({ isTerminal }: Pick<Sink, 'isTerminal'>, address: Parameters<typeof forBrowser>[0]): string {
  return isTerminal ? forBrowser(address) : address.url
}
