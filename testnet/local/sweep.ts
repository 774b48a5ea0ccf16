/** Removes what the jobs of a stopped node left on the host. */
import { existsSync, globSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { command } from './command.ts'
import { canCreateNamespaces, namespaceExists } from './namespaces.ts'
import type { NodePlan } from './plan.ts'
import { inNamespace, testnetEnvironment } from './process.ts'

const SWEEP_MAIN = fileURLToPath(new URL('sweep-main.ts', import.meta.url))

/**
 * Whether a node has left job records or files behind. A node removes a job's record last, so without one there is
 * nothing to clean up.
 */
export function hasJobFiles({ dataDir }: NodePlan): boolean {
  return globSync(['host/*/*', 'host/*.json', 'work/*'], { cwd: dataDir }).length > 0
}

/**
 * Runs in the node's network namespace, which holds the jobs' interfaces and firewall tables. If that is gone, an empty
 * one stands in for it, so that the host's firewall stays untouched.
 */
export async function sweepNode({ namespace, dataDir, env }: NodePlan): Promise<void> {
  if (!existsSync(dataDir)) return
  let argv = [process.execPath, SWEEP_MAIN, dataDir]
  if (namespaceExists(namespace)) argv = inNamespace(namespace, argv)
  else if (await canCreateNamespaces()) argv = ['unshare', '--net', ...argv]
  const [file = '', ...args] = argv
  await command(file, args, '', testnetEnvironment(env))
}
