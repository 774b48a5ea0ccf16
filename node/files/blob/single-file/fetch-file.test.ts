import { hash, randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { WholeFile } from '../chunker.ts'
import { LocalSource } from '../source.ts'
import { fetchFile } from './fetch-file.ts'

for (const sizeBytes of [1000, 3_000_000])
  test(`a download of ${sizeBytes} bytes keeps the error of a file that cannot be created`, async (t) => {
    const dir = mkdtempSync(join(tmpdir(), 'swarm-fetch-file-'))
    t.teardown(() => rmSync(dir, { recursive: true }))
    const content = randomBytes(sizeBytes)
    const blob = { sha256: hash('sha256', content), sizeBytes }
    writeFileSync(join(dir, 'served'), content)
    const sources = [new LocalSource('anna', async () => new WholeFile(join(dir, 'served'), blob), true)]
    const file = join(dir, 'missing', 'file')
    await t.throwsAsync(fetchFile({ blob, sources, file, signal: AbortSignal.timeout(60_000) }), { code: 'ENOENT' })
  })
