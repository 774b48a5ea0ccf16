/** `swarm dashboard`: opens the dashboard in a local browser, or makes it reachable from a phone or another machine. */
import { networkInterfaces } from 'node:os'
import { hasRootSettings } from '../../../core/config/root-settings.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { connect, findNode } from '../../connection/connect.ts'
import { UsageError } from '../../command/errors.ts'
import { openBrowser } from '../notebook/browser.ts'
import { type Output, printJson, warn } from '../../terminal/output.ts'
import { printInvitation } from '../../terminal/print-invitation.ts'

export interface DashboardFlags {
  browser: boolean
  /** The address to listen on. True for `--listen` without an address, and false for `--no-listen`. */
  listen?: string | boolean
}

export async function openDashboard(invocation: Invocation<DashboardFlags>): Promise<void> {
  const { flags, output } = invocation
  const client = await connect(invocation)
  if (flags.listen === false) {
    await responseJson(client.dashboard.network.$delete())
    return output.err.line('the dashboard is now accessible only from this machine')
  }
  if (flags.listen !== undefined)
    return await listen(client, output, flags.listen === true ? lanAddress() : flags.listen)
  await grantResults(invocation)
  const { url } = await responseJson(client.dashboard.$post())
  if (output.json) return printJson(output, { url })
  output.out.line(url)
  output.err.line(output.err.colors.dim('this URL works once; for a new one, run: swarm dashboard'))
  if (flags.browser) await openBrowser(url)
}

/**
 * Gives a confined node access to the results directory up front. Such a node sees only the directories granted to it,
 * and a browser cannot request a grant.
 */
async function grantResults({ flags, env, output }: Invocation<DashboardFlags>): Promise<void> {
  const { dataDir } = await findNode(flags, env)
  if (!hasRootSettings(dataDir)) return
  const { callMonitor } = await import('../../http/grants/monitor.ts')
  const { homeResults } = await import('../../submit/job/result-folder.ts')
  const path = homeResults()
  try {
    await callMonitor(dataDir, {
      type: 'add',
      owner: 'dashboard',
      wanted: [{ path, access: 'write' }],
      pid: process.pid
    })
  } catch (error) {
    // Only warn, since the rest of the dashboard works without the grant.
    warn(output.err, `the dashboard cannot start jobs, because ${path} was not granted: ${(error as Error).message}`)
  }
}

async function listen(client: ApiClient, output: Output, host: string): Promise<void> {
  const listener = await responseJson(client.dashboard.network.$put({ json: { host } }))
  if (output.json) return printJson(output, listener)
  await printInvitation(output, listener.url)
  const { err } = output
  err.line(
    'a phone or another machine on the same network can open this URL once; it can view, pause and stop, but not run anything'
  )
  err.line(
    `the browser will warn about the self-signed certificate; its SHA-256 fingerprint starts with ${listener.fingerprint.slice(0, 23)}`
  )
  err.line(err.colors.dim('it stays accessible until the node stops, or until you run: swarm dashboard --no-listen'))
}

/** This machine's first non-loopback IPv4 address. */
function lanAddress(): string {
  const addresses = Object.values(networkInterfaces()).flatMap((each) => each ?? [])
  const found = addresses.find(({ family, internal }) => family === 'IPv4' && !internal)
  if (found !== undefined) return found.address
  throw new UsageError(
    '--listen: this machine has no network address',
    'specify one: swarm dashboard --listen 192.168.1.5'
  )
}
