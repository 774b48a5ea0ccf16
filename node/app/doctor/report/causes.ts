/**
 * Summarizes a message without quoting it. Messages can contain paths, names and commands, so a bug report includes
 * only the allowlisted phrases that occur in them.
 */
import { constants } from 'node:os'
import { STATE } from '../../../core/state/node-files.ts'

const PHRASES = [
  ...['read-only', 'is full', 'no space', 'MiB free', 'not writable', 'permission denied', 'not permitted'],
  ...['damaged', 'no good copy', 'last good copy', 'serves only you', 'secret of the network', 'newer Swarm'],
  ...STATE.map(({ name }) => name).filter((name) => /^[\w-]+\.(json|key)$/.test(name)),
  ...['join token', 'revoked', 'expired'],
  ...['database', 'journal', 'is not accepted', 'no such setting', 'one JSON object', 'not a directory'],
  ...['not running', 'not responding', 'was killed', 'in use', 'paused', 'draining', 'disabled', 'scheduled hours'],
  ...['timed out', 'no response', 'refused', 'unreachable', 'is missing', 'not installed', 'not root', 'out of memory'],
  ...['WireGuard', 'nftables', 'bubblewrap', 'bwrap', 'cgroup', 'namespace', 'overlayfs', 'AppArmor', 'firewall'],
  ...['NAT', 'VPN', 'UDP', 'relay', 'clock', 'Ray', 'Python', 'pip', 'registry', 'sandbox'],
  ...['CUDA', 'ROCm', 'NCCL', 'NVML', 'Xid', 'nvidia-smi', 'libcuda', 'driver', 'no kernel image'],
  ...Object.keys(constants.errno),
  ...Object.keys(constants.signals)
]

const PATTERNS = PHRASES.map((phrase) => [phrase, new RegExp(`\\b${phrase.replace('.', '\\.')}\\b`, 'i')] as const)

export function causesIn(message: string): string[] {
  return PATTERNS.flatMap(([phrase, pattern]) => (pattern.test(message) ? phrase : []))
}
