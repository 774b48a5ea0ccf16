import { execFile, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'

const mounting = spawnSync('unshare', ['-rm', 'true']).status === 0 ? test : test.skip

mounting('[needs user namespaces] a running node takes no job while its disk is full or read-only', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-failing-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const program = join(import.meta.dirname, '_failing-disk.ts')
  const { stdout } = await promisify(execFile)('unshare', ['-rm', process.execPath, program, dir])
  const [full, readOnly, mended] = stdout.split('\n', 3).map((line) => JSON.parse(line) as { notOffered?: string })
  t.like(
    [full, readOnly],
    [0, 1].map(() => ({ offering: false, hasRun: false }))
  )
  t.regex(full?.notOffered ?? '', /is full; delete files/)
  t.regex(readOnly?.notOffered ?? '', /is read-only; look for disk errors/)
  t.like(mended, { offering: true, hasRun: true, cause: 'succeeded' })
})
