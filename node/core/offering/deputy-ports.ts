/** The setting `deputyPorts`: where deputies' services may accept API keys. */
import { isIP } from 'node:net'

export const DEPUTY_PORTS = 'none, or ports from 1024 on, like 8100-8109, or 127.0.0.1:8100-8109 for one address'
/** A confined node cannot open a lower one, and a deputy must not pass for a service of the system. */
const MIN_PORT = 1024
const MAX_PORT = 65_535

export interface PortRange {
  /** `0.0.0.0` for all of this machine's addresses. */
  address: string
  first: number
  last: number
}

/** Returns undefined for `none`, and for an invalid text. */
export function parsePortRange(text: string): PortRange | undefined {
  const [, given = '0.0.0.0', from, to = from] = /^(?:(.+):)?(\d{1,5})(?:-(\d{1,5}))?$/.exec(text) ?? []
  const address = given.replace(/^\[(.+)\]$/, '$1')
  const first = Number(from)
  const last = Number(to)
  return isIP(address) !== 0 && first >= MIN_PORT && first <= last && last <= MAX_PORT
    ? { address, first, last }
    : undefined
}

export function isDeputyPorts(text: string): boolean {
  return text === 'none' || parsePortRange(text) !== undefined
}
