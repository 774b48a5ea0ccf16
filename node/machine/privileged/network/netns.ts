/**
 * A job's network namespace. Its interfaces are `lo`, the tunnel and, with internet access, the veth from `egress.ts`.
 */
import { existsSync } from 'node:fs'
import { readdir, unlink } from 'node:fs/promises'
import { runUnchecked } from '../host/command.ts'
import { type JobName, type Names, namespacePrefix, NETNS_FOLDER, TUNNEL_LINK } from '../names.ts'
import type { ShellCommand } from './net-shell.ts'

/**
 * Removes the namespace. A crash during `ip netns add` leaves a file without a namespace, which is removed too.
 * Idempotent.
 */
export async function deleteNamespace(names: Names): Promise<void> {
  if (!existsSync(names.namespacePath)) return
  const result = await runUnchecked(['ip', 'netns', 'del', names.namespace])
  if (result.code !== 0) await unlink(names.namespacePath).catch(() => {})
}

/** The command that sets the tunnel's addresses and removes those in `removedCidrs`. */
export function setAddresses(cidrs: readonly string[], removedCidrs: readonly string[]): ShellCommand {
  const lines = [
    ...removedCidrs.map((cidr) => `addr del ${cidr} dev ${TUNNEL_LINK}`),
    ...cidrs.map((cidr) => `addr replace ${cidr} dev ${TUNNEL_LINK}${cidr.includes(':') ? ' nodad' : ''}`)
  ]
  return { argv: ['ip', '-batch', '-'], input: lines.join('\n') }
}

/**
 * Caps TCP's backoff at 15 s instead of 120, so that connections continue soon after an outage. More retries keep the
 * usual timeouts: 15 minutes for data, and two for connecting. Before Linux 6.15 the first command fails.
 */
export function capTcpBackoff(): ShellCommand[] {
  const settings = { rto_max_ms: 15_000, retries2: 67, orphan_retries: 67, syn_retries: 11 }
  return Object.entries(settings).map(([name, value]) => ({
    argv: ['tee', `/proc/sys/net/ipv4/tcp_${name}`],
    input: String(value)
  }))
}

/** Names of all jobs of this owner that have a namespace. */
export async function namespacesOf(owner: string): Promise<JobName[]> {
  const prefix = namespacePrefix(owner)
  const entries = await readdir(NETNS_FOLDER).catch(() => [])
  return entries.filter((entry) => entry.startsWith(prefix)).map((entry) => entry.slice(prefix.length))
}
