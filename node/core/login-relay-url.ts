/**
 * A provider that connects through the relay on a Slurm login node has its URL in `https_proxy`, so that pip and uv use
 * it too.
 */

/** The URL username that distinguishes the relay from other proxies, which rarely forward ports other than 443. */
export const RELAY_USER = 'swarm-login-relay'

/** In a deputy's sandbox, the proxy that leads to its host's gateway. It is the only way out, also to loopback. */
export const GATEWAY_URL = `http://${RELAY_USER}:gateway@127.0.0.1:3128/`

export function loginRelayIn(env: NodeJS.ProcessEnv): URL | undefined {
  const url = URL.parse(env['https_proxy'] ?? '')
  return url?.username === RELAY_USER ? url : undefined
}
