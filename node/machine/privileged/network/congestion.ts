/**
 * Makes TCP use BBR in a job's tunnel, because Reno and CUBIC treat every lost packet as congestion. It is set per
 * route, because routes, unlike a namespace's default, are not limited by the host's `tcp_allowed_congestion_control`.
 */
import { runUnchecked } from '../host/command.ts'
import { readText } from '../host/read.ts'
import { TUNNEL_LINK } from '../names.ts'
import type { ShellCommand } from './net-shell.ts'

/** The command that replaces the routes which the kernel made for these addresses. It fails on a kernel without BBR. */
export function useBbr(cidrs: readonly string[]): ShellCommand {
  const lines = cidrs.flatMap(routeOf).map((route) => `route replace ${route} dev ${TUNNEL_LINK} congctl bbr`)
  return { argv: ['ip', '-batch', '-'], input: lines.join('\n') }
}

function routeOf(cidr: string): string[] {
  // For IPv6 the kernel clears the host bits itself.
  if (cidr.includes(':')) return [`${cidr} metric 256`]
  const [address = '', length] = cidr.split('/')
  if (length === '32') return []
  const network = Buffer.from(address.split('.').map(Number))
  network.writeInt32BE(network.readInt32BE() & -(2 ** (32 - Number(length))))
  return [`${network.join('.')}/${length} src ${address}`]
}

/** Whether the kernel has BBR, or can load it as a module on first use. */
export async function hasBbr(): Promise<boolean> {
  if (/\bbbr\b/.test(readText('/proc/sys/net/ipv4/tcp_available_congestion_control'))) return true
  if (readText('/proc/sys/kernel/modules_disabled').trim() !== '0') return false
  const found = await runUnchecked(['modprobe', '--dry-run', 'tcp_bbr']).catch(() => undefined)
  return found?.code === 0
}
