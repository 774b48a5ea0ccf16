/** Where `--metrics-port` listens. The port has no authentication, so other machines reach it only on request. */
import { isIP } from 'node:net'

export interface MetricsAddress {
  /** Empty for all addresses. */
  host: string
  port: number
}

/** Parses `9464` (loopback), `:9464` (all addresses), `10.0.0.5:9464` and `[::1]:9464`. Undefined if it is invalid. */
export function parseMetricsAddress(value: number | string): MetricsAddress | undefined {
  const [, address = '127.0.0.1', digits] = /^(?:([\d.]*|\[.+\]):)?(\d+)$/.exec(String(value)) ?? []
  const host = address.replace(/^\[(.+)\]$/, '$1')
  const port = Number(digits)
  return (host === '' || isIP(host) !== 0) && port >= 1 && port <= 65_535 ? { host, port } : undefined
}
