/** Whether a multiaddr leads over a WebSocket, to a node or to its relay. */
export function usesWebSocket(address: { toString: () => string }): boolean {
  return /^\/[^/]+\/[^/]+\/tcp\/\d+(\/tls)?\/ws(\/|$)/.test(address.toString())
}

/**
 * Moves the first WebSocket address to the second place, so that a list that is cut short still works from behind a proxy.
 * Older versions can dial only the others, so one of those comes first.
 */
export function withWebSocketSecond<T extends { toString: () => string }>(addresses: readonly T[]): T[] {
  const web = addresses.filter(usesWebSocket)
  const others = addresses.filter((address) => !usesWebSocket(address))
  return [...others.slice(0, 1), ...web.slice(0, 1), ...others.slice(1), ...web.slice(1)]
}
