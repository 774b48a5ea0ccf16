import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import test from 'ava'
import { isIndexUnresponsive, withIndexWatchdog } from './silent-index.ts'

const { signal } = new AbortController()

test('an index that takes the request and sends nothing is silent, and gets no password for that question', async (t) => {
  const asked: Array<string | undefined> = []
  const server = createServer((request, response) => {
    asked.push(request.headers.authorization)
    if (request.url?.startsWith('/there') === true) response.writeHead(401).end()
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => server.close().closeAllConnections())
  const { port } = server.address() as AddressInfo
  const index = (path: string) => ({ PIP_INDEX_URL: `http://me:secret@127.0.0.1:${port}/${path}/` })
  // On a busy machine, the first question may not have arrived in time.
  do t.true(await isIndexUnresponsive(index('silent'), 500, signal))
  while (asked.length === 0)
  t.false(await isIndexUnresponsive(index('there'), 60_000, signal))
  t.true(asked.length > 1 && asked.every((password) => password === undefined))
  const waits = async (heard: AbortSignal): Promise<void> => {
    await once(heard, 'abort')
    heard.throwIfAborted()
  }
  const error = await t.throwsAsync(withIndexWatchdog(index('silent'), signal, waits, { askAfterMs: 0, silentMs: 100 }))
  t.like(error, { code: 'ERR_INDEX_UNREACHABLE', isFinal: false })
})

test('an index that refuses connections or is a folder is not called silent', async (t) => {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await new Promise((resolve) => server.close(resolve))
  t.false(await isIndexUnresponsive({ PIP_INDEX_URL: `http://127.0.0.1:${port}/simple` }, 60_000, signal))
  t.false(await isIndexUnresponsive({ PIP_INDEX_URL: 'file:///srv/simple' }, 60_000, signal))
})
