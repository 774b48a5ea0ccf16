/** A SOAP client for the WAN connection services of a UPnP gateway. */
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { isIP } from 'node:net'
import { ipKind } from '../../ip-kinds.ts'

const MAX_RESPONSE_BYTES = 128 * 1024

/** The control endpoint of a WANIPConnection or WANPPPConnection service. */
export interface Control {
  url: URL
  service: string
  /** This host's address in the router's network. */
  ownAddress: string
}

export class UpnpError extends Error {
  readonly code: number
  constructor(code: number, text: string) {
    super(`the router refused: ${text === '' ? `code ${code}` : text}`)
    this.code = code
  }
}

/** Calls an action of the service. Rejects with `UpnpError` if the router refuses. */
export async function callAction(
  { url, service }: Control,
  action: string,
  fields: ReadonlyArray<readonly [name: string, value: string | number]>,
  signal: AbortSignal
): Promise<string> {
  const values = fields.map(([name, value]) => `<${name}>${value}</${name}>`).join('')
  const body = `<?xml version="1.0"?>
<s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/" s:encodingStyle="http://schemas.xmlsoap.org/soap/encoding/"><s:Body><u:${action} xmlns:u="${service}">${values}</u:${action}></s:Body></s:Envelope>`
  const { status, text } = await httpRequest(url, signal, { body, action: `"${service}#${action}"` })
  if (status === 200) return text
  throw new UpnpError(Number(valueOf(text, 'errorCode')), valueOf(text, 'errorDescription').slice(0, 100))
}

/**
 * The text of the first element with this name, in any namespace. Routers' XML is too irregular for a strict parser.
 * The regex avoids heavy backtracking, so that a long run of spaces cannot block the event loop.
 */
export function valueOf(xml: string, name: string): string {
  const text = new RegExp(`<(?:[\\w-]{1,32}:)?${name}(?:\\s[^<>]*)?>([^<]*)</`, 'i').exec(xml)?.[1] ?? ''
  return text.trim().replaceAll('&amp;', '&')
}

export async function httpRequest(
  url: URL,
  signal: AbortSignal,
  post?: { body: string; action: string }
): Promise<{ status: number; text: string }> {
  // Some routers know these headers only with their capitals.
  const headers = post === undefined ? {} : { 'Content-Type': 'text/xml; charset="utf-8"', SOAPAction: post.action }
  const options = {
    method: post === undefined ? 'GET' : 'POST',
    agent: false,
    insecureHTTPParser: true,
    signal,
    headers
  }
  // Errors surface through `once` or the response stream.
  const outgoing = request(url, options).on('error', () => {})
  const [response] = (await once(outgoing.end(post?.body), 'response')) as [IncomingMessage]
  let text = ''
  for await (const chunk of response.setEncoding('utf8')) {
    text += chunk
    if (text.length > MAX_RESPONSE_BYTES) throw new Error("the router's response is too long")
  }
  return { status: response.statusCode ?? 0, text }
}

const WAN_SERVICE_PATTERN = /^urn:schemas-upnp-org:service:WAN(IP|PPP)Connection:\d+$/i
/** More than any real router has. */
const MAX_SERVICES = 16

/** The kinds of a service's WAN address, best first. */
const RANKS = ['public', 'private', 'unknown'] as const
export type Rank = (typeof RANKS)[number]

export function isBetter(rank: Rank, than: Rank | undefined): boolean {
  return than === undefined || RANKS.indexOf(rank) < RANKS.indexOf(than)
}

/**
 * The port mapping services in the device description at `location`. Routers list one per uplink type, and often only
 * the last is active. Control URLs on other hosts are ignored.
 */
export async function servicesAt(location: URL, ownAddress: string, signal: AbortSignal): Promise<Control[]> {
  const { text } = await httpRequest(location, signal)
  // Try both bases: some routers need `URLBase` for a different port, while others have a stale address in it.
  const bases = [valueOf(text, 'URLBase'), location.href].filter((base) => URL.canParse(base))
  const found = new Map<string, Control>()
  for (const fields of text.split(/<\/?(?:[\w-]{1,32}:)?service>/i)) {
    const service = valueOf(fields, 'serviceType')
    const path = valueOf(fields, 'controlURL')
    if (!WAN_SERVICE_PATTERN.test(service) || path === '') continue
    for (const base of bases) {
      if (!URL.canParse(path, base)) continue
      const url = new URL(path, base)
      if (url.protocol === 'http:' && url.hostname === location.hostname)
        found.set(`${url.href} ${service}`, { url, service, ownAddress })
    }
  }
  return [...found.values()].slice(0, MAX_SERVICES)
}

/** Ranks a service by its link status and WAN address. If it reports no status, the address alone decides. */
export async function rankOf(control: Control, signal: AbortSignal): Promise<Rank> {
  const queryField = async (action: string, field: string): Promise<string> =>
    await callAction(control, action, [], signal).then(
      (response) => valueOf(response, field),
      () => ''
    )
  const status = await queryField('GetStatusInfo', 'NewConnectionStatus')
  if (status !== '' && status.toLowerCase() !== 'connected') return 'unknown'
  const address = await queryField('GetExternalIPAddress', 'NewExternalIPAddress')
  if (isIP(address) === 0 || address === '0.0.0.0') return 'unknown'
  return ipKind(address) === 'public' ? 'public' : 'private'
}
