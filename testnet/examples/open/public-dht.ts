/** Starts a small mock of the public DHT in a testnet, with one DHT node next to each bootstrap node. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { fileURLToPath } from 'node:url'
import { command } from '../../local/command.ts'
import type { NodePlan } from '../../local/plan.ts'
import { inNamespace, testnetEnvironment } from '../../local/process.ts'

export const DHT_PORT = 6881
const DHT_SCRIPT = fileURLToPath(new URL('dht-main.ts', import.meta.url))

/**
 * Starts the DHT nodes and returns their addresses, for bootstrapping. They exit with this process. The addresses are
 * private, and Swarm nodes query such addresses only when outside access is disabled, as it is in tests.
 */
export async function startDht(hosts: readonly NodePlan[]): Promise<string[]> {
  const addresses = hosts.map((_, index) => `10.99.0.${index + 1}`)
  for (const [index, { namespace }] of hosts.entries()) {
    const dhtAddress = addresses[index] ?? ''
    await command('ip', ['-n', namespace, 'addr', 'add', `${dhtAddress}/32`, 'dev', 'eth0'])
    const others = addresses.filter((address) => address !== dhtAddress)
    const [file = 'nsenter', ...args] = inNamespace(namespace, [process.execPath, DHT_SCRIPT, dhtAddress, ...others])
    const child = spawn(file, args, { env: testnetEnvironment({}), stdio: ['pipe', 'pipe', 'inherit'] })
    const isReady = await Promise.race([
      once(child.stdout, 'data').then(() => true),
      once(child, 'exit').then(() => false)
    ])
    if (!isReady) throw new Error(`the public DHT did not start at ${dhtAddress}`)
    child.unref()
    // A child's pipes are sockets, although they are not typed as such. They must not keep this process alive.
    for (const pipe of [child.stdin, child.stdout]) (pipe as unknown as Socket).unref()
  }
  return addresses.map((address) => `${address}:${DHT_PORT}`)
}
