import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import type { Manifest } from './manifest.ts'
import { readManifest } from './manifest-file.ts'

test('a stored manifest whose scenario has `revision: current` opens like one without it', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-manifest-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const plain = join(import.meta.dirname, 'released', 'plain', 'manifest.json')
  const manifest = JSON.parse(readFileSync(plain, 'utf8')) as Manifest
  const cells = manifest.cells.map((cell) => ({ ...cell, file: { ...cell.file, revision: 'current' } }))
  writeFileSync(join(folder, 'manifest.json'), JSON.stringify({ ...manifest, cells }))
  t.deepEqual(readManifest(folder).cells, readManifest(plain).cells)
})
