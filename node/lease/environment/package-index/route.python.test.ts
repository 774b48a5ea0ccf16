import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { once } from 'node:events'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { openJobApi } from '../../../files/job-api/_listener.ts'
import { listen } from '../../../files/web/_server.ts'
import { makeWheels, serveIndex } from '../_index.ts'
import { SIMPLE_JSON_TYPE, type ListedFile } from './pages.ts'
import { PackageIndex } from './route.ts'

const LINK = '<a href="/a-1.tar.gz">a</a>'

function folder(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-index-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  return dir
}

async function open(t: ExecutionContext, env?: Record<string, string>, maxBytes = Infinity, isStranger = false) {
  const { jobApi, url } = await openJobApi(t)
  const over = new AbortController()
  t.teardown(() => over.abort())
  const access = env && { settings: async () => ({ env, readOnly: [] }), maxBytes }
  jobApi.add(
    new PackageIndex({ access: () => access, isStranger: () => isStranger, signal: over.signal, onError: () => {} })
  )
  const get = async (path = '/pypi/simple/a/', accept = SIMPLE_JSON_TYPE) =>
    await fetch(url + path, { headers: { accept } })
  return { url, get, files: async () => ((await (await get()).json()) as { files: ListedFile[] }).files }
}

async function serve(t: ExecutionContext, handle: Parameters<typeof listen>[0]): Promise<string> {
  const { url, close } = await listen(handle)
  t.teardown(close)
  return url
}

test('pip gets packages from a JSON index, a local index and a directory of links', async (t) => {
  const dir = folder(t)
  const wheel = { version: '1+cpu', sizeBytes: 100 }
  const web = await serveIndex(makeWheels(dir, [{ ...wheel, name: 'a_a', needs: 'b' }]))
  t.teardown(web.close)
  const [b] = makeWheels(dir, [{ ...wheel, name: 'b', needs: 'c' }])
  makeWheels(join(dir, 'links'), [{ ...wheel, name: 'c' }])
  mkdirSync(join(dir, 'simple/b'), { recursive: true })
  writeFileSync(join(dir, 'simple/b/index.html'), `<a href="../../b-1%2Bcpu-py3-none-any.whl#sha256=${b!.sha256}">`)
  const local = { PIP_EXTRA_INDEX_URL: `file://${dir}/simple`, PIP_FIND_LINKS: `${dir}/links ${dir}/missing` }
  const { url } = await open(t, { ...web.settings, ...local })
  const env = { PATH: process.env['PATH'], PIP_CONFIG_FILE: '/dev/null', PIP_INDEX_URL: `${url}/pypi/simple/` }
  const pip = execa({ env, extendEnv: false })`python3 -m pip download --no-cache-dir -d ${dir}/got A.a`
  t.regex((await pip).stdout, /Successfully downloaded \S+ b c/)
})

test('pages keep what the index says of files, and hide its address and credentials', async (t) => {
  const store = await serve(t, (request, response) => response.end(`${request.url} ${request.headers.authorization}`))
  const index = await serve(t, ({ headers }, response) => {
    response.statusCode = headers.authorization === `Basic ${btoa('me:se@cret')}` ? 200 : 401
    response.end(`<A data-requires-python="&gt;=3.9" data-yanked data-dist-info-metadata='sha256=cd'
      href="${store}/a-1.zip?x&amp;token#sha256=ab">a</A> <!-- ${LINK} --> <a href="file://${folder(t)}/a-2.zip">`)
  })
  const { get, files, url } = await open(t, { PIP_INDEX_URL: index.replace('//', '//me:se%40cret@') })
  const path = '/pypi/files/a/ab/a-1.zip'
  const details = { 'requires-python': '>=3.9', yanked: true, 'core-metadata': { sha256: 'cd' } }
  t.deepEqual(await files(), [{ filename: 'a-1.zip', url: path, hashes: { sha256: 'ab' }, ...details }])
  const html = await (await get(undefined, 'text/html')).text()
  t.regex(html, /zip#sha256=ab" data-requires-python="&#62;=3.9" data-core-metadata="sha256=cd" data-yanked=""/)
  t.is(await (await get(`${path}.metadata`)).text(), '/a-1.zip.metadata?x&token undefined')
  for (const other of ['files/a/ab/a-3.zip', 'files/a/any/a-2.zip', 'simple/b/', 'simple/..%2Fa/'])
    t.is((await get(`/pypi/${other}`)).status, 404, other)
  t.is((await fetch(url + path, { method: 'PUT' })).status, 405)
  const refused = await (await open(t, { PIP_INDEX_URL: index })).get()
  t.deepEqual(await refused.json(), { error: 'this provider cannot read its package index (HTTP 401)' })
})

test("a stranger's setup script reads an open index, and never one with the owner's login", async (t) => {
  let requests = 0
  const index = await serve(t, (_, response) => {
    requests += 1
    response.end(LINK)
  })
  const { get } = await open(t, { PIP_INDEX_URL: index.replace('//', '//me:secret@') }, Infinity, true)
  for (const path of ['/pypi/simple/a/', '/pypi/files/a/any/a-1.tar.gz']) t.is((await get(path)).status, 403)
  t.is(requests, 0)
  t.like(await (await open(t, { PIP_INDEX_URL: index }, Infinity, true)).files(), [{ filename: 'a-1.tar.gz' }])
})

test("the owner's consent, no-index, proxy and limit hold", async (t) => {
  const PIP_INDEX_URL = await serve(t, (_, response) => response.end(LINK))
  t.is((await (await open(t)).get()).status, 403)
  t.is((await (await open(t, { PIP_INDEX_URL, PIP_NO_INDEX: 'true' })).get()).status, 404)
  const PIP_PROXY = await serve(t, (_, response) => response.end('<a href="a-7.zip">'))
  t.like(await (await open(t, { PIP_INDEX_URL, PIP_PROXY })).files(), [{ filename: 'a-7.zip' }])
  const { get } = await open(t, { PIP_INDEX_URL }, LINK.length)
  const download = async () => await (await get('/pypi/files/a/any/a-1.tar.gz')).text()
  t.is(await download(), LINK)
  await t.throwsAsync(download)
  t.regex(await download(), /at most \d+ bytes/)
})

test("the owner's certificates and trusted hosts are used", async (t) => {
  const file = join(folder(t), 'both.pem')
  const request = 'req -x509 -newkey ed25519 -nodes -subj /CN=a -addext subjectAltName=IP:127.0.0.1 -keyout -'
  writeFileSync(file, execFileSync('openssl', request.split(' '), { stdio: 'pipe' }))
  const pem = readFileSync(file)
  const server = createServer({ key: pem, cert: pem, ca: pem, requestCert: true }, (_, response) => response.end(LINK))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => server.close().closeAllConnections())
  const PIP_INDEX_URL = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  const status = async (env: object) => (await (await open(t, { PIP_INDEX_URL, ...env })).get()).status
  t.is(await status({ PIP_CLIENT_CERT: file, PIP_CERT: file }), 200)
  t.is(await status({ PIP_CLIENT_CERT: file, PIP_TRUSTED_HOST: '127.0.0.1' }), 200)
  t.is(await status({ PIP_CLIENT_CERT: file }), 502)
  t.is(await status({ PIP_CERT: file }), 502)
})

test('an index that fails for a moment does not leave the job with the versions of another', async (t) => {
  const statuses = [500, 200]
  const PIP_INDEX_URL = await serve(t, (_, response) => response.writeHead(statuses.shift()!).end('<a href="a-2.zip">'))
  const PIP_EXTRA_INDEX_URL = await serve(t, (_, response) => response.writeHead(401).end())
  const PIP_FIND_LINKS = await serve(t, (_, response) => response.end(LINK))
  const { get, files } = await open(t, { PIP_INDEX_URL, PIP_EXTRA_INDEX_URL, PIP_FIND_LINKS })
  t.is((await get()).status, 502)
  t.like(await files(), [{ filename: 'a-2.zip' }, { filename: 'a-1.tar.gz' }])
})
