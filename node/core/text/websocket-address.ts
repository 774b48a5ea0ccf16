/** Whether a multiaddr uses a WebSocket, either to a node or to its relay. */
export function usesWebSocket(address: { toString: () => string }): boolean {
  return /^\/[^/]+\/[^/]+\/tcp\/\d+(\/tls)?\/ws(\/|$)/.test(address.toString())
}

/**
 * Moves the first WebSocket address to second position, so that a truncated list still works from behind a proxy. A
 * plain address stays first, for peers that need no proxy.
 */
export function withWebSocketSecond<T extends { toString: () => string }>(addresses: readonly T[]): T[] {
  const web = addresses.filter(usesWebSocket)
  const others = addresses.filter((address) => !usesWebSocket(address))
  return [...others.slice(0, 1), ...web.slice(0, 1), ...others.slice(1), ...web.slice(1)]
}
