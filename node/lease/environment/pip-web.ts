/** Reaches the locations in the owner's pip settings as pip would: with its proxy, certificates and logins. */
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { unescape as unescapeUrl } from 'node:querystring'
import { createSecureContext, type SecureContext } from 'node:tls'
import { pathToFileURL } from 'node:url'
import { searchableText } from '../../core/disk/text-file.ts'
import { ownWebOptions } from '../../files/web/own-options.ts'
import { contentOf, WebClient, type WebOptions } from '../../files/web/web-client.ts'

const MAX_CONSTRAINTS_BYTES = 8 * 2 ** 20
const CONSTRAINTS_TIMEOUT_MS = 100_000

export type PipVariables = Readonly<Record<string, string>>

/** Separates a path or URL from its login. */
export function parseLocation(location: string): { url: URL; authorization: string | undefined } {
  const url = URL.parse(location) ?? pathToFileURL(location)
  const login = unescapeUrl(`${url.username}:${url.password}`)
  const authorization = login === ':' ? undefined : `Basic ${Buffer.from(login).toString('base64')}`
  return { url: Object.assign(url, { username: '', password: '' }), authorization }
}

/** Reads a constraints file from a path or URL. */
export async function readConstraints(location: string, pip: PipVariables, signal?: AbortSignal): Promise<string> {
  const { url, authorization } = parseLocation(location)
  if (url.protocol === 'file:') return searchableText(await readFile(url))
  const client = new WebClient("the server of pip's constraints", { ...webOptions(pip), chosen: url.host })
  try {
    const deadline = AbortSignal.any([AbortSignal.timeout(CONSTRAINTS_TIMEOUT_MS), ...(signal ? [signal] : [])])
    const response = await client.get(url, { authorization, signal: deadline })
    const { status, bytes } = await contentOf(response, MAX_CONSTRAINTS_BYTES)
    if (status !== 200) throw new Error(`the URL in the provider's pip setting \`constraint\` answers ${status}`)
    return searchableText(bytes)
  } finally {
    client.close()
  }
}

export function webOptions(pip: PipVariables): WebOptions {
  const { PIP_PROXY: pipProxy, PIP_CERT: bundle, PIP_CLIENT_CERT: clientCert } = pip
  const proxyFor = (scheme: string): string => {
    const names = [`${scheme}_proxy`, 'all_proxy'].flatMap((name) => [name, name.toUpperCase()])
    const proxy = pipProxy || (names.map((name) => pip[name]).find(Boolean) ?? '')
    return proxy === '' || proxy.includes('://') ? proxy : `http://${proxy}`
  }
  const { ca, ...proxy } = ownWebOptions({ ...pip, http_proxy: proxyFor('http'), https_proxy: proxyFor('https') })
  const trusted = splitOnSpaces(pip['PIP_TRUSTED_HOST'])
  let secureContext: SecureContext | undefined
  return {
    ...proxy,
    tls({ host, hostname, port }) {
      secureContext ??= createSecureContext({
        ca: bundle ? certificates(bundle) : ca,
        ...(clientCert ? { cert: readFileSync(clientCert), key: readFileSync(clientCert) } : {})
      })
      const isTrusted = trusted.includes(hostname) || trusted.includes(port === '' ? `${host}:443` : host)
      return { secureContext, rejectUnauthorized: !isTrusted }
    }
  }
}

/** Like pip, accepts a certificate bundle, or a directory prepared by `openssl rehash`. */
function certificates(path: string): Buffer[] {
  if (!statSync(path).isDirectory()) return [readFileSync(path)]
  return readdirSync(path).flatMap((name) => (/\.\d+$/.test(name) ? [readFileSync(join(path, name))] : []))
}

export function splitOnSpaces(text = ''): string[] {
  return text.split(' ').filter((word) => word !== '')
}
