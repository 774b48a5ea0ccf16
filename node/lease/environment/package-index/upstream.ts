/** One index or `find-links` location of the owner's pip settings, on the web or on this disk. */
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { unescape as unescapeUrl } from 'node:querystring'
import { createSecureContext, type SecureContext } from 'node:tls'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { gunzip } from 'node:zlib'
import { ownWebOptions } from '../../../files/web/own-options.ts'
import {
  contentOf,
  type WebResponse,
  WebClient,
  type WebOptions,
  type WebRequest
} from '../../../files/web/web-client.ts'
import { PUBLIC_INDEX, uvFlags } from '../packages/uv.ts'
import { isFileOf, SIMPLE_JSON_TYPE, type ListedFile, linkedFile, readHtmlPage, readJsonPage } from './pages.ts'

const MAX_PAGE_BYTES = 32 * 2 ** 20
const PAGE_TIMEOUT_MS = 100_000
/** The statuses that mean a missing project. Indexes on object stores, such as PyTorch's, use 403. */
const MISSING_STATUSES = [403, 404, 410]

type PipVariables = Readonly<Record<string, string>>

/** Returns the locations that pip searches with these settings. Close each after use. */
export function upstreamsOf(pip: PipVariables): Upstream[] {
  const configuredIndexes = [pip['PIP_INDEX_URL'] || PUBLIC_INDEX, ...splitOnSpaces(pip['PIP_EXTRA_INDEX_URL'])]
  const indexes = uvFlags(pip).includes('--no-index') ? [] : configuredIndexes
  const web = webOptions(pip)
  return [
    ...indexes.map((location) => new Upstream(location.replace(/\/*$/, '/'), 'index', web)),
    ...splitOnSpaces(pip['PIP_FIND_LINKS']).map((location) => new Upstream(location, 'links', web))
  ]
}

export class Upstream {
  readonly #url: URL
  readonly #kind: 'index' | 'links'
  readonly #authorization: string | undefined
  readonly #client: WebClient

  constructor(location: string, kind: 'index' | 'links', web: WebOptions) {
    const url = URL.parse(location) ?? pathToFileURL(location)
    const login = unescapeUrl(`${url.username}:${url.password}`)
    this.#authorization = login === ':' ? undefined : `Basic ${Buffer.from(login).toString('base64')}`
    this.#url = Object.assign(url, { username: '', password: '' })
    this.#kind = kind
    this.#client = new WebClient('the package index', { ...web, chosen: url.host })
  }

  /** The files of a project. @param project a normalized name */
  async list(project: string, signal: AbortSignal): Promise<ListedFile[]> {
    const page = this.#kind === 'index' ? new URL(`${project}/`, this.#url) : this.#url
    const files = await this.#read(page, signal)
    return files.filter(({ filename }) => isFileOf(project, filename))
  }

  /** Sends the credentials only to the origin that the owner configured them for. */
  async get(url: URL, request: WebRequest): Promise<WebResponse> {
    const authorization = url.origin === this.#url.origin ? this.#authorization : undefined
    return await this.#client.get(url, { ...request, authorization })
  }

  close(): void {
    this.#client.close()
  }

  async #read(page: URL, signal: AbortSignal): Promise<ListedFile[]> {
    if (/\.(whl|zip|tar\.gz)$/.test(page.pathname)) return [linkedFile(page)]
    if (page.protocol !== 'file:') return await this.#download(page, signal)
    try {
      return await readLocal(fileURLToPath(this.#kind === 'index' ? new URL('index.html', page) : page))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
      throw error
    }
  }

  async #download(page: URL, signal: AbortSignal): Promise<ListedFile[]> {
    const response = await this.get(page, {
      headers: { accept: `${SIMPLE_JSON_TYPE}, text/html;q=0.1`, 'accept-encoding': 'gzip' },
      signal: AbortSignal.any([signal, AbortSignal.timeout(PAGE_TIMEOUT_MS)])
    })
    const { status, headers, bytes } = await contentOf(response, MAX_PAGE_BYTES)
    if (MISSING_STATUSES.includes(status)) return []
    if (status !== 200) throw statusError(status)
    const isGzipped = headers['content-encoding'] === 'gzip'
    const text = String(isGzipped ? await promisify(gunzip)(bytes, { maxOutputLength: MAX_PAGE_BYTES }) : bytes)
    const read = headers['content-type']?.includes('json') ? readJsonPage : readHtmlPage
    // A remote page must not link to files on this host.
    return read(text, response.url).filter(({ url }) => /^https?:/.test(url))
  }
}

export function statusError(status: number): Error {
  return Object.assign(new Error(`it answers ${status}`), { code: `HTTP ${status}` })
}

/** Reads an HTML file, or a directory with distributions and HTML files. */
async function readLocal(path: string): Promise<ListedFile[]> {
  const readPage = async (file: string): Promise<ListedFile[]> =>
    readHtmlPage(await readFile(file, 'utf8'), pathToFileURL(file))
  if (!(await stat(path)).isDirectory()) return await readPage(path)
  const files = (await readdir(path)).map((name) => join(path, name))
  const pages = await Promise.all(files.filter((file) => /\.html?$/.test(file)).map(readPage))
  return [...pages.flat(), ...files.map((file) => linkedFile(pathToFileURL(file)))]
}

function webOptions(pip: PipVariables): WebOptions {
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

function splitOnSpaces(text = ''): string[] {
  return text.split(' ').filter((word) => word !== '')
}
