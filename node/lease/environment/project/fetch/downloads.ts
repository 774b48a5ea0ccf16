/** Downloads packages on the requester's machine, with the credentials that pip, uv or Poetry would use. */
import { createHash } from 'node:crypto'
import { createReadStream, createWriteStream } from 'node:fs'
import { basename, join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { peekText } from '../../../../core/disk/text-file.ts'
import { homeFolder } from '../../../../core/disk/user-folders.ts'
import { statusError, type Upstream, upstreamsOf } from '../../package-index/upstream.ts'

const TIMEOUT_MS = 30 * 60_000

/** Expands `${NAME}` variables, as pip does. */
export function expandVariables(address: string, env: NodeJS.ProcessEnv): string {
  return address.replaceAll(/\$\{([A-Z0-9_]+)\}/g, (match, name: string) => env[name] ?? match)
}

/**
 * Adds the user's credentials for a URL, if there are any.
 * @param index the index's name in `pyproject.toml`
 */
export function withLogin(address: string, env: NodeJS.ProcessEnv, index = ''): string {
  const url = URL.parse(expandVariables(address, env))
  if (url === null || url.password !== '' || url.protocol === 'file:') return url?.href ?? address
  const key = index.toUpperCase().replaceAll(/\W/g, '_')
  const logins = ['UV_INDEX', 'POETRY_HTTP_BASIC'].map((tool) => [
    env[`${tool}_${key}_USERNAME`],
    env[`${tool}_${key}_PASSWORD`]
  ])
  const [user, password = ''] = [...logins, netrcLogin(url.hostname, env)].find((each) => each.some(Boolean)) ?? []
  if (user !== undefined) url.username = encodeURIComponent(user)
  url.password = encodeURIComponent(password)
  return url.href
}

function netrcLogin(host: string, env: NodeJS.ProcessEnv): Array<string | undefined> {
  const file = env['NETRC'] ?? join(homeFolder(env), '.netrc')
  const text = peekText(file).replaceAll(/^\s*#.*/gm, '')
  const entry = text.split(/(?:^|\s)(?:machine|default)\s+/).find((each) => each.split(/\s/)[0] === host) ?? ''
  return [/\slogin\s+(\S+)/, /\spassword\s+(\S+)/].map((field) => field.exec(entry)?.[1]?.replace(/^"(.*)"$/, '$1'))
}

/** Opens a client for a package index, or, if `isIndex` is false, for a page of links or a single file. */
export function openServer(address: string, isIndex: boolean, env: NodeJS.ProcessEnv): Upstream & Disposable {
  const pipVariables = isIndex
    ? { PIP_NO_INDEX: '', PIP_INDEX_URL: address, PIP_FIND_LINKS: '' }
    : { PIP_NO_INDEX: '1', PIP_INDEX_URL: '', PIP_FIND_LINKS: address }
  const [server] = upstreamsOf({ ...(env as Record<string, string>), ...pipVariables, PIP_EXTRA_INDEX_URL: '' }) as [
    Upstream
  ]
  return Object.assign(server, { [Symbol.dispose]: () => server.close() })
}

export async function download(
  server: Upstream,
  address: string,
  file: string,
  watcher?: { signal: AbortSignal; onBytes: (received: number) => void }
): Promise<void> {
  const url = Object.assign(new URL(address), { username: '', password: '', hash: '' })
  if (url.protocol === 'file:') return await pipeline(createReadStream(url), createWriteStream(file))
  const signal = AbortSignal.any([AbortSignal.timeout(TIMEOUT_MS), ...(watcher ? [watcher.signal] : [])])
  const { status, body } = await server.get(url, { signal })
  if (status !== 200) throw statusError(status)
  async function* reportProgress(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    let received = 0
    for await (const chunk of chunks) {
      received += chunk.length
      watcher?.onBytes(received)
      yield chunk
    }
  }
  await pipeline(body, reportProgress, createWriteStream(file), { signal })
}

/** Rejects unless the file matches one of the hashes. An empty list accepts any file. */
export async function checkHash(file: string, hashes: readonly string[] = []): Promise<void> {
  for (const kind of new Set(hashes.map((each) => each.split(':')[0] ?? ''))) {
    const hash = createHash(kind)
    for await (const chunk of createReadStream(file)) hash.update(chunk)
    if (hashes.includes(`${kind}:${hash.digest('hex')}`)) return
  }
  if (hashes.length > 0) throw new Error(`${basename(file)} does not match its hash`)
}

/** An error's message without URLs, which can contain credentials. */
export function messageWithoutUrls(error: unknown): string {
  return (error as Error).message.replaceAll(/[a-z+]+:\/\/[^\s'"`]+/g, 'its URL')
}
