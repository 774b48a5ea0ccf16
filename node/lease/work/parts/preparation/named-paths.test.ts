import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { fileNamingPath, namesPath } from './named-paths.ts'

const PATHS = ['/srv/thèse (1)', '/home/ann']
const TEXTS: Record<string, boolean> = {
  '/home/ann': true,
  'cd ${RUNS:-/home/ann/runs}': true,
  'cc -I/home/ann/include': true,
  'out: file:///home/ann/runs': true,
  '--data="/srv/thèse (1)/a"': true,
  [`${'x'.repeat(65_530)} /home/ann/a`]: true,
  '/home/anna /mnt/home/ann /home/ann-old ~/runs': false
}

test('only a whole path counts, in a command and in a text file', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-named-paths-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  writeFileSync(join(dir, 'model.pt'), '\0 /home/ann/train.py')
  for (const [text, isNamed] of Object.entries(TEXTS)) {
    writeFileSync(join(dir, 'config'), text)
    t.is(namesPath(['train', text], PATHS), isNamed, text.slice(-50))
    t.is(await fileNamingPath(dir, PATHS, new AbortController().signal), isNamed ? 'config' : undefined)
  }
})
