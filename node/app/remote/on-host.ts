/** `swarm --on HOST`: the command runs locally as usual, but its API socket is proxied to the host's node. */
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { mkdtemp } from 'node:fs/promises'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { stateDir } from '../../core/config/paths.ts'
import type { Action, Invocation } from '../command/command.ts'
import { internalError } from '../command/errors.ts'
import { findNode, pinNodeFlags } from '../connection/connect.ts'
import { plain } from '../format/text.ts'
import { rewriteMessages, warn } from '../terminal/output.ts'
import { withHost } from './commands.ts'
import { LocalRules } from './local-rules.ts'
import { HostProxy } from './proxy.ts'
import { Results } from './results.ts'
import { machineAdvice, SshLink } from './ssh-link.ts'

/**
 * How long to wait for the host to delete unused snapshots (copies of uploaded files). After that, it finishes in the
 * background.
 */
const CLEANUP_WAIT_MS = 1000
const STATUS_TIMEOUT_MS = 3000

export async function runOnHost(
  host: string,
  action: Action<object>,
  invocation: Invocation<{ quiet?: true }>
): Promise<number | void> {
  const { flags, env } = invocation
  const { err } = invocation.output
  pinNodeFlags(flags)
  const rules = new LocalRules(await findNode(flags, env), { ...invocation, env: { ...env } })
  using link = await SshLink.open(host, (text) => warn(err, text))
  const note = (text: string): void => {
    // On a terminal, clear the progress line first.
    if (flags.quiet !== true) err.line(err.isTerminal ? `\r\u001b[K${text}` : text)
  }
  const results = new Results(link, join(stateDir(), 'remote'), { note, warn: (text) => warn(err, plain(text)) })
  const last = results.lastMachine(host)
  if (last !== undefined && link.machine !== undefined && last !== link.machine)
    warn(
      err,
      plain(
        `${host} led to ${link.machine}, but your last submission went to ${last}; if work is missing, ${machineAdvice(host, last)}`
      )
    )
  const proxy = new HostProxy({ link, rules, results, note })
  const folder = await mkdtemp(join(tmpdir(), 'swarm-on-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  const server = createServer((request, response) => void proxy.serve(request, response))
  server.on('upgrade', (request, socket) => void proxy.attach(request, socket))
  const socket = join(folder, 'api.sock')
  await once(server.listen(socket), 'listening')
  rewriteMessages((message) => withHost(message, host))
  try {
    const exitCode = await action({ ...invocation, env: { ...env, SWARM_API_SOCKET: socket, SWARM_ON: host } })
    if (proxy.downloadFailure !== undefined) throw proxy.downloadFailure
    return exitCode
  } catch (cause) {
    const hint = proxy.followCommand === undefined ? 'see what runs: swarm ps' : `follow it: ${proxy.followCommand}`
    if (await hasNodeStopped(link)) {
      const restartHint = withHost(`any command with --on starts it again; ${hint}`, host)
      throw internalError('ERR_NODE_UNREACHABLE', `the node on ${host} has stopped`, restartHint, { cause })
    }
    if (!link.isBroken) throw proxy.downloadFailure ?? cause
    const problem = `the connection to ${host} was lost; what was submitted continues there`
    throw internalError('ERR_HOST_LOST', problem, withHost(hint, host), { cause })
  } finally {
    server.close().closeAllConnections()
    // If the cleanup fails, the next command retries it.
    await Promise.race([link.call('DELETE', '/snapshots').catch(() => {}), delay(CLEANUP_WAIT_MS, 0, { ref: false })])
  }
}

async function hasNodeStopped(link: SshLink): Promise<boolean> {
  const hasStopped = link.call('GET', '/v1/status').then(
    () => false,
    ({ code }: { code?: string }) => code === 'ERR_NODE_UNREACHABLE'
  )
  return await Promise.race([hasStopped, delay(STATUS_TIMEOUT_MS, false, { ref: false })])
}
