/** `swarm dashboard`: opens the node's page in a browser, here or on a phone. */
import { networkInterfaces } from 'node:os'
import { hasRootSettings } from '../../../core/config/root-settings.ts'
import { answer, type ApiClient } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { connect, findNode } from '../../connection/connect.ts'
import { UsageError } from '../../command/errors.ts'
import { openBrowser } from '../notebook/browser.ts'
import { type Output, printJson, warn } from '../../terminal/output.ts'
import { printInvitation } from '../../terminal/print-invitation.ts'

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
    return output.err.line('the dashboard is now accessible only from this machine')
  }
  if (flags.listen !== undefined)
    return await listen(client, output, flags.listen === true ? ownAddress() : flags.listen)
  await grantResults(invocation)
  const { url } = await answer(client.dashboard.$post())
  if (output.json) return printJson(output, { url })
  output.out.line(url)
  output.err.line(output.err.colors.dim('this URL works once; for a new one, run: swarm dashboard'))
  if (flags.browser) await openBrowser(url)
}

/** A confined node sees no home directory, and a browser cannot ask for a grant. */
async function grantResults({ flags, env, output }: Invocation<DashboardFlags>): Promise<void> {
  const { dataDir } = await findNode(flags, env)
  if (!hasRootSettings(dataDir)) return
  const { askMonitor } = await import('../../http/grants/monitor.ts')
  const { homeResults } = await import('../../submit/job/result-folder.ts')
  const path = homeResults()
  try {
    await askMonitor(dataDir, {
      type: 'add',
      owner: 'dashboard',
      wanted: [{ path, access: 'write' }],
      pid: process.pid
    })
  } catch (error) {
    // All other views work without it.
    warn(output.err, `the dashboard cannot start jobs, because ${path} was not granted: ${(error as Error).message}`)
  }
}

async function listen(client: ApiClient, output: Output, host: string): Promise<void> {
  const page = await answer(client.dashboard.network.$put({ json: { host } }))
  if (output.json) return printJson(output, page)
  await printInvitation(output, page.url)
  const { err } = output
  err.line(
    'a phone or another machine on the same network can open this URL once; it can view, pause and stop, but not run anything'
  )
  err.line(
    `the browser will warn about the self-signed certificate; its SHA-256 fingerprint starts with ${page.fingerprint.slice(0, 23)}`
  )
  err.line(err.colors.dim('it stays accessible until the node stops, or until you run: swarm dashboard --no-listen'))
}

/** Where other machines of the same network reach this one. */
function ownAddress(): string {
  const rows = Object.values(networkInterfaces()).flatMap((each) => each ?? [])
  const found = rows.find(({ family, internal }) => family === 'IPv4' && !internal)
  if (found !== undefined) return found.address
  throw new UsageError(
    '--listen: this machine has no network address',
    'specify one: swarm dashboard --listen 192.168.1.5'
  )
}
