/** One index or `find-links` location of the owner's pip settings, on the web or on this disk. */
import { readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { gunzip } from 'node:zlib'
import {
  contentOf,
  type WebResponse,
  WebClient,
  type WebOptions,
  type WebRequest
} from '../../../files/web/web-client.ts'
import { parseLocation, type PipVariables, splitOnSpaces, webOptions } from '../pip-web.ts'
import { PUBLIC_INDEX, uvFlags } from '../packages/uv.ts'
import { isFileOf, SIMPLE_JSON_TYPE, type ListedFile, linkedFile, readHtmlPage, readJsonPage } from './pages.ts'

const MAX_PAGE_BYTES = 32 * 2 ** 20
const PAGE_TIMEOUT_MS = 100_000
/** The statuses that mean a missing project. Indexes on object stores, such as PyTorch's, use 403. */
const MISSING_STATUSES = [403, 404, 410]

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
    const { url, authorization } = parseLocation(location)
    this.#authorization = authorization
    this.#url = url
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
