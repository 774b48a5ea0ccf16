/**
 * Controls WireGuard in the kernel through `wg` from wireguard-tools. That program works with wireguard-go too, so this
 * file can be tested on hosts without the kernel module.
 */
import { randomUUID } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { run, runIn } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import { type Names, TUNNEL_LINK } from '../names.ts'
import type { UapiLines } from './uapi.ts'
import type { PeerStats } from '../verbs.ts'

/** Makes a device in the job's namespace. Its UDP socket belongs to the node's namespace, from which it is made. */
export async function createKernelDevice(names: Names): Promise<void> {
  await run(['ip', 'link', 'add', TUNNEL_LINK, 'netns', names.namespace, 'type', 'wireguard'])
}

/**
 * Applies lines of the userspace API through `wg set`. `wg` reads keys only from files, and cannot open Node's pipes as
 * /dev/stdin. So each key goes into a file in the job's folder, with mode 0600, that is removed at once.
 * @param link the name by which `wg` knows the device
 */
export async function kernelSet(names: Names, lines: UapiLines, link = TUNNEL_LINK): Promise<void> {
  let folder: string | undefined
  const keep = async (key: string): Promise<string> => {
    folder ??= await mkdtemp(join(names.folder, '.keys-'))
    const file = join(folder, randomUUID())
    await writeFile(file, `${key}\n`, { flag: 'wx', mode: 0o600 })
    return file
  }
  try {
    const argv = await wgArguments(lines, keep)
    if (argv.length === 0) return
    await runIn(names.namespacePath, ['wg', 'set', link, ...argv])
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
    if (folder !== undefined) await rm(folder, { recursive: true, force: true })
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

/** What `wg set` calls the settings of the userspace API. It has no name for others. */
const NAMES: Readonly<Record<string, string>> = {
  public_key: 'peer',
  private_key: 'private-key',
  preshared_key: 'preshared-key',
  listen_port: 'listen-port',
  endpoint: 'endpoint',
  persistent_keepalive_interval: 'persistent-keepalive',
  allowed_ip: 'allowed-ips'
}

/**
 * Translates lines of the userspace API into arguments of `wg set`.
 * @param keep puts a key into a file, and returns its path
 */
export async function wgArguments(lines: UapiLines, keep: (key: string) => Promise<string>): Promise<string[]> {
  const argv: string[] = []
  for (const line of lines) {
    const [key = '', value = ''] = line.split('=')
    const name = NAMES[key]
    const base64 = Buffer.from(value, 'hex').toString('base64')
    if (key === 'remove') argv.push('remove')
    else if (key === 'allowed_ip' && argv.at(-2) === name) argv.push(`${argv.pop()},${value}`)
    else if (key === 'public_key') argv.push('peer', base64)
    else if (name !== undefined) argv.push(name, /^pr.*_key$/.test(key) ? await keep(base64) : value)
  }
  return argv
}
