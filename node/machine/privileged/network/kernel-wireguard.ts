/**
 * Controls WireGuard in the kernel through `wg` from wireguard-tools. That program works with wireguard-go too, so this
 * file can be tested on hosts without the kernel module.
 */
import { run, runIn } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import { type Names, TUNNEL_LINK } from '../names.ts'
import { NetShell, type ShellCommand } from './net-shell.ts'
import type { UapiLines } from './uapi.ts'
import type { PeerStats } from '../verbs.ts'

/** Creates a device in the job's namespace. Its UDP socket stays in the node's namespace, where the command runs. */
export async function createKernelDevice(names: Names): Promise<void> {
  await run(['ip', 'link', 'add', TUNNEL_LINK, 'netns', names.namespace, 'type', 'wireguard'])
}

/**
 * Applies lines of the userspace API through `wg set`. `wg` reads keys only from files, and Ubuntu's AppArmor profile
 * lets it open only those in /etc/wireguard. So each key is passed through a pipe, as in wg-quick. A shell creates the
 * pipes, because Node's are sockets, which cannot be opened as /dev/stdin.
 * @param link the interface name
 */
export async function kernelSet(names: Names, lines: UapiLines, link = TUNNEL_LINK): Promise<void> {
  const shell = new NetShell(names.namespacePath)
  try {
    await shell.run(wgCommands(link, lines))
  } catch (cause) {
    if (String(cause).includes('in use')) {
      throw new PrivilegedError(
        'port-in-use',
        "the tunnel's UDP port is in use: choose another range with --mesh-ports",
        cause
      )
    }
    throw cause
  } finally {
    await shell.close()
  }
}

/** Reads the counters of all peers from `wg show IF dump`. */
export async function kernelStats(names: Names, link = TUNNEL_LINK): Promise<PeerStats[]> {
  return parseDump(await runIn(names.namespacePath, ['wg', 'show', link, 'dump']))
}

/**
 * Parses `wg show IF dump`. The first line is the device, and each other line is a peer with fields separated by tabs.
 */
export function parseDump(text: string): PeerStats[] {
  return text
    .split('\n')
    .slice(1)
    .filter((line) => line !== '')
    .map((line) => {
      const fields = line.split('\t')
      return {
        publicKey: Uint8Array.from(Buffer.from(fields[0] ?? '', 'base64')),
        lastHandshakeUnixSeconds: Number(fields[4] ?? 0),
        rxBytes: Number(fields[5] ?? 0),
        txBytes: Number(fields[6] ?? 0)
      }
    })
}

/** Maps userspace API keys to `wg set` options. Other keys have no such option. */
const WG_OPTIONS: Readonly<Record<string, string>> = {
  public_key: 'peer',
  private_key: 'private-key',
  preshared_key: 'preshared-key',
  listen_port: 'listen-port',
  endpoint: 'endpoint',
  persistent_keepalive_interval: 'persistent-keepalive',
  allowed_ip: 'allowed-ips'
}

/** Translates lines of the userspace API into calls of `wg set`. Each reads at most one key, from its input. */
export function wgCommands(link: string, lines: UapiLines): ShellCommand[] {
  let command: ShellCommand = { argv: ['wg', 'set', link] }
  const commands = [command]
  for (const line of lines) {
    const [key = '', value = ''] = line.split('=')
    if (key === 'public_key' && command.input !== undefined) {
      command = { argv: ['wg', 'set', link] }
      commands.push(command)
    }
    const { argv } = command
    const name = WG_OPTIONS[key]
    const base64 = Buffer.from(value, 'hex').toString('base64')
    const isSecret = key === 'private_key' || key === 'preshared_key'
    if (isSecret) command.input = base64
    if (key === 'remove') argv.push('remove')
    else if (key === 'allowed_ip' && argv.at(-2) === name) argv.push(`${argv.pop()},${value}`)
    else if (key === 'public_key') argv.push('peer', base64)
    else if (name !== undefined) argv.push(name, isSecret ? '/dev/stdin' : value)
  }
  return commands
}
