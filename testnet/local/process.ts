/** Starts and stops the node processes of a testnet. */
import { fileURLToPath } from 'node:url'
import { COMMANDS_FOLDER } from '../../node/core/installation.ts'
import { isAlive, type ProcessId, signalProcess } from '../../node/machine/privileged/host/process-table.ts'
import { TestnetError } from './command.ts'
import { HOST_NAMESPACE, namespacePath } from './namespaces.ts'

/** Another clone whose code the nodes run, for `npm run bench -- --against`. */
const otherClone: string | undefined = process.env['TESTNET_CLONE']

/** The entry point of the `swarm` command. */
export const cliMain: string = otherClone
  ? `${otherClone}/node/app/cli/main.ts`
  : fileURLToPath(new URL('../../node/app/cli/main.ts', import.meta.url))

/** The `swarm` launcher that users run, which applies its Node.js and glibc settings. */
export const SWARM: string = otherClone ? `${otherClone}/scripts/swarm` : `${COMMANDS_FOLDER}/swarm`

/** The pause between requests to a starting node. Each one takes CPU time from the start. */
export const START_POLL_MS = 100

/** The environment of a testnet process. It has none of the caller's `SWARM_*` variables. */
export function testnetEnvironment(extra: Record<string, string>): Record<string, string> {
  const inherited = Object.fromEntries(
    Object.entries(process.env).filter(([name, value]) => value !== undefined && !name.startsWith('SWARM_'))
  ) as Record<string, string>
  return { ...inherited, ...extra }
}

/**
 * Builds the command line that runs a program in a node's network namespace. It uses `nsenter`, because `ip netns exec`
 * also creates a private mount namespace, and the network namespaces that the node creates could then not be entered
 * from outside.
 */
export function inNamespace(namespace: string, argv: string[]): string[] {
  return namespace === HOST_NAMESPACE ? argv : ['nsenter', `--net=${namespacePath(namespace)}`, ...argv]
}

/**
 * Polls until `check` returns something other than undefined or false. Use it for changes that emit no event, such as
 * the exit of a process that is not our child.
 * @throws TestnetError ERR_TESTNET_TIMEOUT
 */
export async function until<T>(
  description: string,
  check: () => Promise<T | undefined> | T | undefined,
  timeoutMs = 30_000,
  pauseMs = 25
): Promise<T> {
  const deadline = performance.now() + timeoutMs
  for (;;) {
    const value = await check()
    if (value !== undefined && value !== false) return value
    if (performance.now() > deadline)
      throw new TestnetError('ERR_TESTNET_TIMEOUT', `${description}: not within ${timeoutMs / 1000} s`)
    await new Promise((resolve) => setTimeout(resolve, pauseMs))
  }
}

/**
 * Sends a process SIGTERM, then SIGKILL if it is still running after `graceMs`. Resolves once it has exited: with true
 * if it was running and SIGTERM was enough.
 */
export async function stopProcess(id: ProcessId, graceMs = 15_000): Promise<boolean> {
  if (!signalProcess(id, 'SIGTERM')) return false
  try {
    return await until(`pid ${id.pid} to end`, () => !isAlive(id) || undefined, graceMs)
  } catch {
    await killProcess(id)
    return false
  }
}

/** Kills a process with SIGKILL. Resolves once it has exited. */
export async function killProcess(id: ProcessId): Promise<void> {
  signalProcess(id, 'SIGKILL')
  await until(`pid ${id.pid} to end after SIGKILL`, () => !isAlive(id) || undefined)
}
