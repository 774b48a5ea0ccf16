/**
 * Exempts traffic inside a job from its HTTP proxy. The proxy is meant for the internet, and cannot reach the job's
 * datasets, storage or other members.
 */
import { HEAD_ADDRESS } from '../../network/wireguard/mesh.ts'

const PROXY_VARIABLE = /^(http|https|all|ftp|grpc)_proxy$/i

/**
 * Clients parse `no_proxy` differently. All accept names and single addresses. Ranges are `A/16` for curl, Go and
 * Python's requests, and `A-B` for Node. IPv6 is left out: httpx fails on its ranges, and older versions on `::1`.
 */
const ALWAYS_DIRECT = [
  'localhost',
  '127.0.0.1',
  HEAD_ADDRESS,
  '127.0.0.0/8',
  '100.64.0.0/16',
  '100.64.0.0-100.64.255.255'
]
/** Linux limits a variable to 128 KiB. The ranges cover any further members. */
const MAX_HOSTS = 1000

/**
 * Adds loopback and the members of the job to `no_proxy`, if the job's variables name a proxy. The user's own entries
 * are kept.
 * @param hosts addresses and names of the members
 */
export function withDirectHosts(env: Record<string, string>, hosts: readonly string[]): Record<string, string> {
  if (!Object.keys(env).some((name) => PROXY_VARIABLE.test(name))) return env
  const userHosts = [env['no_proxy'], env['NO_PROXY']]
    .flatMap((list = '') => list.split(/[\s,]+/))
    .filter((host) => host !== '')
  // `*` is a wildcard only if it is the only entry.
  const list = userHosts.includes('*') ? ['*'] : [...userHosts, ...ALWAYS_DIRECT, ...hosts.slice(0, MAX_HOSTS)]
  const value = [...new Set(list)].join(',')
  // Clients differ in which spelling they read or prefer.
  return { ...env, no_proxy: value, NO_PROXY: value }
}
