import { hash } from 'node:crypto'
import { mock } from 'node:test'
import test from 'ava'
import { RemoteDataset } from '../blob/source.ts'
import { listen } from './_server.ts'
import { WebClient } from './web-client.ts'
import { manifestForListedFiles, WebSource } from './web-source.ts'

for (const [takesMs, expected] of [
  [25_000, 1],
  [0, 2]
] as const)
  test.serial(
    `a provider that asks again joins a relayed download, which is kept if slow: ${takesMs} ms`,
    async (t) => {
      let requests = 0
      let nowMs = performance.now()
      const clock = mock.method(performance, 'now', () => nowMs)
      t.teardown(() => clock.mock.restore())
      const { url, close } = await listen((_, response) => {
        requests += 1
        nowMs += takesMs
        response.end('rows')
      })
      const web = new WebClient('slow', { chosen: new URL(url).host })
      t.teardown(() => (web.close(), close()))
      const manifest = manifestForListedFiles(
        [{ path: 'a', sizeBytes: 4, sha256: hash('sha256', 'rows', 'buffer') }],
        'a',
        'hub'
      )
      const set = new RemoteDataset(manifest, new WebSource(web, manifest, () => url))
      for (const readers of [2, 1])
        for (const bytes of await Promise.all(Array.from({ length: readers }, async () => await set.read(0)))) {
          t.is(Buffer.from(bytes!).toString(), 'rows')
          // A reader reuses its buffer.
          bytes!.fill(0)
        }
      t.is(requests, expected)
    }
  )
