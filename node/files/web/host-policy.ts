/**
 * Which hosts a provider's node contacts for a job. A requester names hosts in three places: the store of a dataset, the
 * bucket for a result, and the registry of an image. What is not allowed passes through the requester. The model hub,
 * package indexes, conda channel and Debian mirror are the owner's choice, and a job names only files there.
 */
import { allowsRegistry, namesRegistry } from '../../../protocol/fit/image.ts'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { Meter } from '../../core/usage/web-meter.ts'

/** Their operators choose the token servers and redirects, and whoever publishes an image there does not. */
const WELL_KNOWN_REGISTRIES = [
  ...['docker.io', 'ghcr.io', 'quay.io', 'nvcr.io', 'mcr.microsoft.com', 'public.ecr.aws'],
  ...['gcr.io', 'registry.k8s.io', 'registry.gitlab.com']
]

export interface HostUser {
  job: JobId
  attempt: number
  requester: PeerId
}

export interface HostPolicy {
  /** The setting `dataHosts` as it applies to this requester now. */
  hostsFor: (requester: PeerId) => readonly string[]
  /** Records requests in the owner's history. */
  meterFor: (user: HostUser) => Meter
}

/** A listed server may have any address, and the others only a public one. */
export type HostAccess = 'listed' | 'public' | 'refused'

/** @param hosts from `hostsFor` */
export function hostAccess(hosts: readonly string[], { host, origin, protocol }: URL): HostAccess {
  if (!allowsRegistry(hosts, host) || (protocol !== 'https:' && !hosts.includes(origin))) return 'refused'
  return namesRegistry(hosts, host) ? 'listed' : 'public'
}

/** For a registry that the setting `images` allows without naming it. @param hosts from `hostsFor` */
export function contactsRegistry(hosts: readonly string[], registry: string): boolean {
  return WELL_KNOWN_REGISTRIES.includes(registry) || allowsRegistry(hosts, registry)
}
