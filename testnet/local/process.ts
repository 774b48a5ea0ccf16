/** Starts and ends the node processes of a testnet, each in its own network namespace. */
import { fileURLToPath } from 'node:url'
import { COMMANDS_FOLDER } from '../../node/core/installation.ts'
import { isAlive, type ProcessId, signalProcess } from '../../node/machine/privileged/host/process-table.ts'
import { TestnetError } from './command.ts'

/** Another clone whose code the nodes run, for `npm run bench -- --against`. */
export const otherClone: string | undefined = process.env['TESTNET_CLONE']

/** The entry point of the command `swarm`. */
export const cliMain: string = otherClone
  ? `${otherClone}/node/app/cli/main.ts`
  : fileURLToPath(new URL('../../node/app/cli/main.ts', import.meta.url))

/** The command `swarm` as users start it, with the launcher's settings of Node and glibc. */
export const SWARM: string = otherClone ? `${otherClone}/scripts/swarm` : `${COMMANDS_FOLDER}/swarm`

/** The environment of a testnet process. It has none of the caller's `SWARM_*` variables. */
export function testnetEnvironment(extra: Record<string, string>): Record<string, string> {
  const inherited = Object.fromEntries(
    Object.entries(process.env).filter(([name, value]) => value !== undefined && !name.startsWith('SWARM_'))
  ) as Record<string, string>
  return { ...inherited, ...extra }
}

/**
 * The command line that runs a program in a node's network namespace. `ip netns exec` would also give it a private
 * mount namespace, and then the network namespaces that the node makes could not be entered from outside. `nsenter`
 * does not.
 */
export function inNamespace(namespace: string, argv: string[]): string[] {
  return ['nsenter', `--net=/run/netns/${namespace}`, ...argv]
}

/**
 * Polls until `done` returns a value. It is for changes that cause no event here, such as the end of a process that is
 * no child.
 * @throws TestnetError ERR_TESTNET_TIMEOUT
 */
export async function until<T>(
  what: string,
  done: () => Promise<T | undefined> | T | undefined,
  timeoutMs = 30_000
): Promise<T> {
  const deadline = performance.now() + timeoutMs
  for (;;) {
    const value = await done()
    if (value !== undefined && value !== false) return value
    if (performance.now() > deadline)
      throw new TestnetError('ERR_TESTNET_TIMEOUT', `${what}: not within ${timeoutMs / 1000} s`)
    await new Promise((resolve) => setTimeout(resolve, 25))
  }
}

/**
 * Ends a process with SIGTERM, or with SIGKILL if it still runs after `graceMs`. Resolves when it has ended: with true if it ran
 * and SIGTERM was enough.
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

/** Ends a process with SIGKILL. Resolves when it has ended. */
export async function killProcess(id: ProcessId): Promise<void> {
  signalProcess(id, 'SIGKILL')
  await until(`pid ${id.pid} to end after SIGKILL`, () => !isAlive(id) || undefined)
}
