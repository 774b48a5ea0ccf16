/**
 * Decides which hosts a provider's node may contact for a job. A requester can name three kinds of host: a dataset's
 * store, a result's bucket, and an image's registry. Traffic for disallowed hosts goes through the requester instead.
 * The provider's owner chooses the model hub, package indexes, conda channel and Debian mirror; a job only names files
 * there.
 */
import { allowsRegistry, namesRegistry } from '../../../protocol/fit/image.ts'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { Meter } from '../../core/usage/web-meter.ts'

/** On these registries the operator controls the token servers and redirects, not the publisher of an image. */
const WELL_KNOWN_REGISTRIES = [
  ...['docker.io', 'ghcr.io', 'quay.io', 'nvcr.io', 'mcr.microsoft.com', 'public.ecr.aws'],
  ...['gcr.io', 'registry.k8s.io', 'registry.gitlab.com']
]

/** The job on whose behalf a host is contacted. */
export interface HostUser {
  job: JobId
  attempt: number
  requester: PeerId
}

export interface HostPolicy {
  /** The allowed hosts: the provider's `dataHosts` setting, as it applies to this requester now. */
  hostsFor: (requester: PeerId) => readonly string[]
  /** Returns a callback that records the job's web requests in the provider's usage history. */
  meterFor: (user: HostUser) => Meter
}

/**
 * `listed`: the owner named this host explicitly, so it may have any IP address. `public`: it is allowed, but only at a
 * public address.
 */
export type HostAccess = 'listed' | 'public' | 'refused'

/** @param hosts from `hostsFor` */
export function hostAccess(hosts: readonly string[], { host, origin, protocol }: URL): HostAccess {
  if (!allowsRegistry(hosts, host) || (protocol !== 'https:' && !hosts.includes(origin))) return 'refused'
  return namesRegistry(hosts, host) ? 'listed' : 'public'
}

/**
 * Whether this node may contact a registry directly. Applies to registries that the `images` setting allows but does
 * not list by name.
 * @param hosts from `hostsFor`
 */
export function contactsRegistry(hosts: readonly string[], registry: string): boolean {
  return WELL_KNOWN_REGISTRIES.includes(registry) || allowsRegistry(hosts, registry)
}
