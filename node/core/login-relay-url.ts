/** A provider that uses the relay on a login node has it in `https_proxy`, where pip and uv find it too. */

/** Tells the relay from other proxies, which rarely pass on more than port 443. */
export const RELAY_USER = 'swarm-login-relay'

export function loginRelayIn(env: NodeJS.ProcessEnv): URL | undefined {
  const url = URL.parse(env['https_proxy'] ?? '')
  return url?.username === RELAY_USER ? url : undefined
}
