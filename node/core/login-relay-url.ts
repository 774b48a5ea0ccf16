/**
 * A provider that connects through the relay on a Slurm login node has its URL in `https_proxy`, so that pip and uv use
 * it too.
 */

/** The URL username that distinguishes the relay from other proxies, which rarely forward ports other than 443. */
export const RELAY_USER = 'swarm-login-relay'

export function loginRelayIn(env: NodeJS.ProcessEnv): URL | undefined {
  const url = URL.parse(env['https_proxy'] ?? '')
  return url?.username === RELAY_USER ? url : undefined
}
