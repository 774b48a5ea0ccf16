/** Serves a `HostProxy` on a temporary socket, where a command's client finds it like a local node. */
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { mkdtemp } from 'node:fs/promises'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { stateDir } from '../../core/config/paths.ts'
import type { Invocation } from '../command/command.ts'
import type { NodeLocation } from '../connection/connect.ts'
import { plain } from '../format/text.ts'
import { warn } from '../terminal/output.ts'
import { DeputyAdmission } from './deputy-admission.ts'
import type { HostLink } from './host-link.ts'
import { LocalRules } from './local-rules.ts'
import { HostProxy } from './proxy.ts'
import { Results } from './results.ts'

/**
 * How long to wait for the host to delete unused snapshots (copies of uploaded files). After that, it finishes in the
 * background.
 */
const CLEANUP_WAIT_MS = 1000

export interface ProxySocket extends AsyncDisposable {
  socket: string
  proxy: HostProxy
  results: Results
}

/** @param local this machine's node, whose rules still apply */
export async function serveProxy(
  link: HostLink,
  local: NodeLocation,
  invocation: Invocation<{ quiet?: true; yes?: true }>,
  isDeputy: boolean
): Promise<ProxySocket> {
  const { flags, env } = invocation
  const { err } = invocation.output
  const rules = new LocalRules(local, { ...invocation, env: { ...env } }, isDeputy)
  const note = (text: string): void => {
    // On a terminal, clear the progress line first.
    if (flags.quiet !== true) err.line(err.isTerminal ? `\r\u001b[K${text}` : text)
  }
  const results = new Results(link, join(stateDir(), 'remote'), { note, warn: (text) => warn(err, plain(text)) })
  const admission = isDeputy ? new DeputyAdmission(link, local, invocation) : undefined
  const proxy = new HostProxy({ link, rules, admission, results, note })
  const folder = await mkdtemp(join(tmpdir(), 'swarm-on-'))
  const removeFolder = (): void => rmSync(folder, { recursive: true, force: true })
  process.once('exit', removeFolder)
  const server = createServer((request, response) => void proxy.serve(request, response))
  server.on('upgrade', (request, socket) => void proxy.attach(request, socket))
  const socket = join(folder, 'api.sock')
  await once(server.listen(socket), 'listening')
  return {
    socket,
    proxy,
    results,
    async [Symbol.asyncDispose]() {
      server.close().closeAllConnections()
      process.off('exit', removeFolder)
      removeFolder()
      // If the cleanup fails, the next command retries it.
      await Promise.race([link.call('DELETE', '/snapshots').catch(() => {}), delay(CLEANUP_WAIT_MS, 0, { ref: false })])
    }
  }
}
