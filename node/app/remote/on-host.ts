/**
 * `swarm --on HOST`: the command runs locally as usual, but its API socket is proxied to the host's node, or to the
 * user's deputy.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { Invocation } from '../command/command.ts'
import { internalError, UsageError } from '../command/errors.ts'
import { ensureNode } from '../connection/background.ts'
import { noteDeputy } from '../connection/background-work.ts'
import { findNode, type NodeLocation, pinNodeFlags } from '../connection/connect.ts'
import { plain } from '../format/text.ts'
import { responseJson } from '../http/client.ts'
import { rewriteMessages, warn } from '../terminal/output.ts'
import { DEPUTY, withDeputy, withHost } from './commands.ts'
import { openDeputyLink } from './deputy-link.ts'
import type { HostLink } from './host-link.ts'
import { serveProxy } from './proxy-socket.ts'
import type { Detour } from './results.ts'
import { openSshLink } from './ssh-link.ts'

const STATUS_TIMEOUT_MS = 3000

/**
 * @param on an ssh host, or `DEPUTY`
 * @param action also learns if the last service went to another machine of this name
 */
export async function runOnHost(
  on: string,
  action: (invocation: Invocation<object>, serviceDetour?: Detour) => Promise<number | void>,
  invocation: Invocation<{ quiet?: true }>
): Promise<number | void> {
  const { flags, env } = invocation
  const { err } = invocation.output
  pinNodeFlags(flags)
  const local = await findNode(flags, env)
  using link = on === DEPUTY ? await linkToDeputy(local, invocation) : await openSshLink(on, (text) => warn(err, text))
  const { host } = link
  await using served = await serveProxy(link, local, invocation, on === DEPUTY)
  const { socket, proxy, results } = served
  const detour = results.detour(link, 'submission')
  if (detour !== undefined) warn(err, `${detour.problem}; if work is missing, ${detour.advice}`)
  const rewrite = (message: string): string => (on === DEPUTY ? withDeputy : withHost)(message, host)
  rewriteMessages(rewrite)
  if (on === DEPUTY) noteDeputy(plain(host))
  const proxied = { ...invocation, env: { ...env, SWARM_API_SOCKET: socket, SWARM_ON: on } }
  try {
    const exitCode = await action(proxied, results.detour(link, 'service'))
    if (proxy.downloadFailure !== undefined) throw proxy.downloadFailure
    return exitCode
  } catch (cause) {
    const hint = proxy.followCommand === undefined ? 'see what runs: swarm ps' : `follow it: ${proxy.followCommand}`
    if (on !== DEPUTY && (await hasNodeStopped(link))) {
      const restartHint = rewrite(`any command with --on starts it again; ${hint}`)
      throw internalError('ERR_NODE_UNREACHABLE', `the node on ${host} has stopped`, restartHint, { cause })
    }
    if (!link.isBroken) throw proxy.downloadFailure ?? cause
    const problem = `the connection to ${host} was lost; what was submitted continues there`
    throw internalError('ERR_HOST_LOST', problem, rewrite(hint), { cause })
  }
}

export async function linkToDeputy(local: NodeLocation, invocation: Invocation<object>): Promise<HostLink> {
  const client = await ensureNode(local, invocation)
  const { deputy } = await responseJson(client.deputy.$get({ query: {} }))
  if (deputy === undefined) throw new UsageError('you have no deputy', '`swarm deputy hosts` lists who would run one')
  return await openDeputyLink(local.socket, deputy.host.name)
}

async function hasNodeStopped(link: HostLink): Promise<boolean> {
  const hasStopped = link.call('GET', '/v1/status').then(
    () => false,
    ({ code }: { code?: string }) => code === 'ERR_NODE_UNREACHABLE'
  )
  return await Promise.race([hasStopped, delay(STATUS_TIMEOUT_MS, false, { ref: false })])
}
