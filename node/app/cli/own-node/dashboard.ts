/** `swarm dashboard`: opens the node's page in a browser, here or on a phone. */
import { networkInterfaces } from 'node:os'
import { answer, type ApiClient } from '../../http/client.ts'
import type { Invocation } from '../command/command.ts'
import { connect } from '../connection/connect.ts'
import { UsageError } from '../command/errors.ts'
import { openBrowser } from '../notebook/browser.ts'
import { type Output, printJson } from '../terminal/output.ts'
import { printInvitation } from '../terminal/print-invitation.ts'

export interface DashboardFlags {
  browser: boolean
  /** True without an address. False: `--no-listen`. */
  listen?: string | boolean
}

export async function openDashboard(invocation: Invocation<DashboardFlags>): Promise<void> {
  const { flags, output } = invocation
  const client = await connect(invocation)
  if (flags.listen === false) {
    await answer(client.dashboard.network.$delete())
    return output.err.line('only this machine can open the page now')
  }
  if (flags.listen !== undefined)
    return await listen(client, output, flags.listen === true ? ownAddress() : flags.listen)
  const { url } = await answer(client.dashboard.$post())
  if (output.json) return printJson(output, { url })
  output.out.line(url)
  output.err.line(output.err.colors.dim('this address works once; for another one: swarm dashboard'))
  if (flags.browser) await openBrowser(url)
}

async function listen(client: ApiClient, output: Output, host: string): Promise<void> {
  const page = await answer(client.dashboard.network.$put({ json: { host } }))
  if (output.json) return printJson(output, page)
  await printInvitation(output, page.url)
  const { err } = output
  err.line(
    'a phone or another machine in the same network can open this, once; it may look, pause and stop, and run nothing'
  )
  err.line(
    `its browser does not know the certificate, whose SHA-256 fingerprint begins with ${page.fingerprint.slice(0, 23)}`
  )
  err.line(err.colors.dim('it stays open until the node ends, or: swarm dashboard --no-listen'))
}

/** Where other machines of the same network reach this one. */
function ownAddress(): string {
  const rows = Object.values(networkInterfaces()).flatMap((each) => each ?? [])
  const found = rows.find(({ family, internal }) => family === 'IPv4' && !internal)
  if (found !== undefined) return found.address
  throw new UsageError(
    '--listen: this machine has no address in a network',
    'name one: swarm dashboard --listen 192.168.1.5'
  )
}
