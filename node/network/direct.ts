/** Whether a multiaddr reaches its peer without a circuit relay. */
export function isDirect(address: string): boolean {
  return !address.includes('/p2p-circuit')
}
