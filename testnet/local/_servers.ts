/** Servers for system tests. Each node has a network namespace of its own, and so a server of its own on its loopback. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { TIMEOUT_MS } from './_running.ts'
import type { NodePlan } from './plan.ts'
import { inNamespace } from './process.ts'

/** Starts a program of this folder beside each node. Resolves with the processes once each has printed a line. */
export async function startServers(
  { nodes }: { nodes: ReadonlyArray<Pick<NodePlan, 'namespace'>> },
  main: string,
  ...options: string[]
): Promise<ChildProcess[]> {
  const command = [process.execPath, join(import.meta.dirname, main), ...options]
  return await Promise.all(
    nodes.map(async ({ namespace }) => {
      const [file = '', ...args] = inNamespace(namespace, command)
      const server = spawn(file, args, { stdio: ['ignore', 'pipe', 'inherit'] })
      await once(server.stdout, 'data', { signal: AbortSignal.timeout(TIMEOUT_MS) })
      return server
    })
  )
}
