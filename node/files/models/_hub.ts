/**
 * For tests: a model hub on loopback that answers as Hugging Face's does. It lists files with their digests, redirects to
 * another host for large ones, and knows ranges and gated repositories.
 */
import { createHash } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { ExecutionContext } from 'ava'
import type { Manifest } from '../blob/manifest.ts'
import { listen, sendFile } from '../web/_server.ts'
import { Models } from './models.ts'

/** Larger files are on the other host. */
const SMALL_BYTES = 1024

export interface TestModel {
  commit: string
  files: Record<string, Uint8Array>
  isGated?: boolean
  /** Who has accepted its terms. */
  token?: string
  /** Files that are sent with other bytes than the hub lists. */
  wrong?: Record<string, Uint8Array>
}

/**
 * Where the hub tells sizes and digests of files: in its first answer as Hugging Face does, in the tree as caches do, in
 * the headers of each file, or nowhere.
 */
export type Telling = 'revision' | 'tree' | 'headers' | 'nowhere'

/** What the store of large files does with a request, instead of answering it. */
export type Trouble = (request: IncomingMessage, response: ServerResponse, bytes: Uint8Array) => boolean

export interface TestHub {
  url: string
  /** Paths that were asked for, with the ranges. */
  asked: string[]
  /** What the store of large files was told of who asks. It must be nothing. */
  leaked: string[]
  /** Models by repository, and earlier ones by `REPOSITORY@COMMIT`. A name of a branch leads to the model's commit. */
  models: Map<string, TestModel>
  telling: Telling
  /** Refuses the next request to the hub with 429 and these headers. */
  busy: Record<string, string> | undefined
  trouble: Trouble | undefined
  /** Answers every request with this status. */
  status?: number
  /** Has expired, so every request with it gets 401. */
  deadToken?: string
  /** Signs the addresses of large files. Those with an earlier one are refused. */
  signature: number
  close(): void
}

/** A hub with the model `a/b` and a node's view of it, until the test ends. */
export async function listedModel(
  t: ExecutionContext,
  model: TestModel
): Promise<{ hub: TestHub; models: Models; manifest: Manifest }> {
  const hub = await testHub({ 'a/b': model })
  const models = new Models(hub.url)
  t.teardown(() => {
    models.close()
    hub.close()
  })
  return { hub, models, manifest: (await models.list('hf:a/b')).manifest }
}

/** @param port of the hub itself; by default any free one */
export async function testHub(models: Record<string, TestModel>, port = 0): Promise<TestHub> {
  const asked: string[] = []
  const leaked: string[] = []
  const known = new Map(Object.entries(models))
  const note = ({ url = '', headers }: IncomingMessage): void =>
    void asked.push(headers.range === undefined ? url : `${url} ${headers.range}`)
  const store = await listen((request, response) => {
    note(request)
    leaked.push(...[request.headers.authorization ?? []].flat())
    const [, repository = '', path = ''] = /^\/store\/([^?]+)\/-\/([^?]+)/.exec(request.url ?? '') ?? []
    const bytes = sentOf(known.get(repository), path)
    if (bytes === undefined) return void response.writeHead(404).end()
    if (!request.url!.endsWith(`?signature=${hub.signature}`)) return void response.writeHead(403).end()
    if (hub.trouble?.(request, response, bytes) !== true) sendFile(request, response, bytes)
  })
  const api = await listen((request, response) => {
    note(request)
    if (hub.status !== undefined) return void response.writeHead(hub.status).end()
    if (hub.deadToken !== undefined && request.headers.authorization === `Bearer ${hub.deadToken}`)
      return void response.writeHead(401).end()
    if (hub.busy !== undefined) {
      response.writeHead(429, hub.busy).end()
      hub.busy = undefined
      return
    }
    const { pathname: asked, searchParams } = new URL(request.url ?? '', 'http://hub')
    const pathname = asked.replace(/^\/mirror(?=\/)/, '')
    const info = /^\/api\/(?:models\/)?(.+)\/(?:revision|tree)\/([^/]+)$/.exec(pathname)
    const file = /^\/(.+)\/resolve\/([^/]+)\/(.+)$/.exec(pathname)
    const [, repository = '', revision = '', path = ''] = info ?? file ?? []
    const model = known.get(`${repository}@${revision}`) ?? known.get(repository)
    if (model === undefined) return void response.writeHead(401, { 'x-error-code': 'RepoNotFound' }).end()
    if (revision !== 'main' && revision !== model.commit)
      return void response.writeHead(404, { 'x-error-code': 'RevisionNotFound' }).end()
    if (pathname.includes('/tree/')) return sendTree(response, hub.telling === 'tree' ? model : undefined, searchParams)
    if (info !== null) return void response.end(JSON.stringify(infoOf(repository, model, hub.telling)))
    const bytes = sentOf(model, path)
    if (bytes === undefined) return void response.writeHead(404).end()
    const isAllowed = model.token !== undefined && request.headers.authorization === `Bearer ${model.token}`
    if (model.isGated === true && !isAllowed) return void response.writeHead(401, { 'x-error-code': 'GatedRepo' }).end()
    const told = request.method === 'HEAD' && hub.telling !== 'nowhere' ? headersOf(bytes) : {}
    if (bytes.length <= SMALL_BYTES) return sendFile(request, response, bytes, told)
    const location = `${store.url}/store/${repository}/-/${path}?signature=${hub.signature}`
    response.writeHead(302, { location, ...told }).end()
  }, port)
  const hub: TestHub = {
    url: api.url,
    asked,
    leaked,
    models: known,
    telling: 'revision',
    busy: undefined,
    trouble: undefined,
    signature: 1,
    close: () => {
      for (const server of [store, api]) server.close()
    }
  }
  return hub
}

function sentOf(model: TestModel | undefined, path: string): Uint8Array | undefined {
  const name = decodeURIComponent(path)
  return model?.wrong?.[name] ?? model?.files[name]
}

/** The files as a tree lists them. Git has only pointers to large ones. */
function treeOf(files: TestModel['files']) {
  return Object.entries(files).map(([path, bytes]) => {
    const size = bytes.length
    if (size > SMALL_BYTES) {
      const oid = createHash('sha256').update(bytes).digest('hex')
      return { type: 'file', path, size, oid: '0'.repeat(40), lfs: { oid, size } }
    }
    return { type: 'file', path, size, oid: createHash('sha1').update(`blob ${size}\0`).update(bytes).digest('hex') }
  })
}

function headersOf(bytes: Uint8Array): Record<string, string | number> {
  const [{ size, oid, lfs } = { size: 0, oid: '' }] = treeOf({ file: bytes })
  return lfs === undefined ? { etag: `"${oid}"` } : { 'x-linked-size': size, 'x-linked-etag': `"${lfs.oid}"` }
}

function infoOf(id: string, { commit, files, isGated = false }: TestModel, telling: Telling): unknown {
  const siblings = treeOf(files).map(({ path: rfilename, size, oid: blobId, lfs }) =>
    telling === 'revision'
      ? { rfilename, size, blobId, ...(lfs === undefined ? {} : { lfs: { sha256: lfs.oid, size } }) }
      : { rfilename }
  )
  return { id, sha: commit, gated: isGated && 'auto', private: false, siblings }
}

/** Two entries in each answer. As mirrors do, it names the next ones at the hub that it copies. */
function sendTree(response: ServerResponse, model: TestModel | undefined, asked: URLSearchParams): void {
  if (model === undefined || asked.get('recursive') !== 'true') return void response.writeHead(404).end()
  const all = [{ type: 'directory', path: 'deep', size: 0, oid: '0'.repeat(40) }, ...treeOf(model.files)]
  const from = Number(asked.get('cursor') ?? 0)
  const next = `<https://huggingface.co/api/a/b/tree/main?recursive=true&cursor=${from + 2}>; rel="next"`
  response.writeHead(200, from + 2 < all.length ? { link: next } : {}).end(JSON.stringify(all.slice(from, from + 2)))
}
