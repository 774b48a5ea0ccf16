/** A job's WireGuard device: the kernel's implementation if available, and wireguard-go otherwise. */
import { runUnchecked } from '../host/command.ts'
import { kernelSet, kernelStats } from './kernel-wireguard.ts'
import type { Names } from '../names.ts'
import { type UapiLines, uapiSet, uapiStats } from './uapi.ts'
import type { JobRecord } from '../record.ts'
import type { PeerStats } from '../verbs.ts'

/** The WireGuard implementation. */
export type DeviceKind = JobRecord['device']

/** Finds out whether the kernel can make WireGuard devices, by making one and removing it again. */
export async function hasKernelWireguard(): Promise<boolean> {
  const probe = `swp${process.pid}`
  const result = await runUnchecked(['ip', 'link', 'add', probe, 'type', 'wireguard'])
  if (result.code !== 0) return false
  await runUnchecked(['ip', 'link', 'del', probe])
  return true
}

/** Applies lines of WireGuard's userspace API to a device of either kind. */
export async function configureDevice(kind: DeviceKind, names: Names, lines: UapiLines): Promise<void> {
  if (lines.length === 0 || kind === 'none') return
  await (kind === 'kernel' ? kernelSet(names, lines) : uapiSet(names.uapi, lines))
}

/** Reads the counters of all peers of a device of either kind. */
export function statsOf(kind: DeviceKind, names: Names): Promise<PeerStats[]> {
  if (kind === 'none') return Promise.resolve([])
  return kind === 'kernel' ? kernelStats(names) : uapiStats(names.uapi)
}

/** Removes a device that is still in the node's own namespace. Idempotent. */
export async function deleteUnmovedDevice(names: Names): Promise<void> {
  await runUnchecked(['ip', 'link', 'del', names.link])
}
