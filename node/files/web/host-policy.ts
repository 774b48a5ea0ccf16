/**
 * Which hosts a provider's node may contact for a job. A requester can name three kinds of host: a dataset's store, a
 * result's bucket, and an image's registry. Traffic for disallowed hosts goes through the requester instead. The owner
 * chooses the model hub, package indexes, conda channel and Debian mirror; a job only names files there.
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
  /** The setting `dataHosts` as it applies to this requester now. */
  hostsFor: (requester: PeerId) => readonly string[]
  /** Records requests in the owner's history. */
  meterFor: (user: HostUser) => Meter
}

/** A `listed` server may have any IP address; a `public` one must have a public address. */
export type HostAccess = 'listed' | 'public' | 'refused'

/** @param hosts from `hostsFor` */
export function hostAccess(hosts: readonly string[], { host, origin, protocol }: URL): HostAccess {
  if (!allowsRegistry(hosts, host) || (protocol !== 'https:' && !hosts.includes(origin))) return 'refused'
  return namesRegistry(hosts, host) ? 'listed' : 'public'
}

/**
 * Whether to contact a registry that the `images` setting allows without naming it.
 * @param hosts from `hostsFor`
 */
export function contactsRegistry(hosts: readonly string[], registry: string): boolean {
  return WELL_KNOWN_REGISTRIES.includes(registry) || allowsRegistry(hosts, registry)
}
