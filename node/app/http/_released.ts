/** Serves the API on the data folders of releases. Their folder `printed` has what the release's nodes answered. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ExecutionContext } from 'ava'
import { swarmVersion } from '../../core/installation.ts'
import { type Release, startOld } from '../../jobs/_released.ts'
import { apiClient, callOperation } from './client.ts'
import { serveApi } from './server.ts'
import { socketPath } from './socket.ts'

export const printed = (dir: string, name: string): string => readFileSync(join(dir, 'printed', name), 'utf8').trim()
export const answered = (dir: string, name: string) => JSON.parse(printed(dir, `${name}.json`))

export async function openOld(t: ExecutionContext, release: Release, dataDir: string, bootstrap?: string) {
  const { node, config } = await startOld(t, release, dataDir, bootstrap)
  const socket = socketPath(config.dataDir)
  const server = await serveApi(node, {
    socket,
    version: swarmVersion(),
    explain: async () => [],
    shutdown: async () => {},
    onFault: (error) => t.fail(String(error))
  })
  t.teardown(server.close)
  for (const path of ['services', 'studies', 'maps', 'steps'])
    t.like(await callOperation(socket, `GET /v1/${path}`, {}), { damaged: undefined }, path)
  return { node, socket, client: apiClient(socket), address: node.provider.view().settings.addrs[0] }
}

/** Asks again until there is an answer, for a minute at most. */
export async function eventually<T>(ask: () => Promise<T | undefined>): Promise<T> {
  const deadline = AbortSignal.timeout(60_000)
  for (;;) {
    const found = await ask()
    if (found !== undefined) return found
    deadline.throwIfAborted()
    await sleep(50)
  }
}
