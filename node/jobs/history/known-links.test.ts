import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { linkBetween } from '../../../protocol/market/links.ts'
import { KnownLinks } from './known-links.ts'

test('a bandwidth outlives short jobs and restarts, but not a week or another kind of path', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-links-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const file = join(dir, 'links.json')
  writeFileSync(file, '{"damaged":')
  const path = { event: 'network:path', t: 0, mono: 0, node: '', peer: 'a', other: 'b', kind: 'mapped', rttMs: 41 }
  const first = new KnownLinks(file)
  first.onEvent({ ...path, receiveMbps: 38 })
  first.onEvent(path)
  first.flush()
  const links = new KnownLinks(file)
  t.deepEqual(linkBetween(links.all(1), 'a', 'b'), { rttMs: 41, mbps: 38 })
  t.deepEqual(links.all(8 * 86_400_000), {})
  links.onEvent({ ...path, kind: 'relay', rttMs: 90 })
  links.flush()
  t.deepEqual(linkBetween(links.all(1), 'a', 'b'), { rttMs: 90 })
})
