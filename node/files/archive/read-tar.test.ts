import { Readable } from 'node:stream'
import test from 'ava'
import { rawTar } from './_tar.ts'
import { readEntries } from './read-tar.ts'

test('entries are the same wherever the stream is cut, and whether or not their content is read', async (t) => {
  const tar = rawTar([
    { path: 'skipped', content: 's'.repeat(700) },
    { path: 'pax', type: 'x', content: '13 path=long\n' },
    { path: 'short', content: 'x'.repeat(513) },
    { path: 'pax', type: 'x', content: '' },
    { path: 'empty', content: '' }
  ])
  for (const size of [1, 7, 511, 512, 513, 2050, tar.length]) {
    const length = Math.ceil(tar.length / size)
    const pieces = Array.from({ length }, (_, index) => tar.subarray(index * size, (index + 1) * size))
    const found: Record<string, string> = {}
    await readEntries(Readable.from(pieces), Infinity, async ({ path, content }) => {
      if (path !== 'skipped') found[path] = (await Array.fromAsync(content())).join('')
    })
    t.deepEqual(found, { long: 'x'.repeat(513), empty: '' }, `pieces of ${size} bytes`)
  }
})
