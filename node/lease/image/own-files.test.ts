import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test from 'ava'
import { shadowedFileWarnings } from './own-files.ts'

test('files of an image that an upload hides are named, unless they have the same content', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-own-files-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const fill = (name: string, files: Record<string, string>): string => {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(dir, name, path)), { recursive: true })
      writeFileSync(join(dir, name, path), text)
    }
    return join(dir, name)
  }
  const layers = [
    fill('top', { 'app/same.py': 'é', 'app/conf/a.yaml': 'one', 'work/models/m': 'm' }),
    fill('base', { 'app/same.py': 'older', 'app/conf/only.yaml': '', 'app/empty': '' })
  ]
  const upload = fill('upload', {
    'same.py': 'é',
    'conf/a.yaml': 'two',
    empty: '',
    models: '',
    new: '',
    'link/new': ''
  })
  // A link of the image is never followed on this host.
  symlinkSync(upload, join(dir, 'top/app/link'))
  t.deepEqual(await shadowedFileWarnings(layers, ['/app', '/work'], upload), [
    "in /work, uploaded files hide the image's own /app/conf/a.yaml, /app/link, /work/models"
  ])
  t.deepEqual(await shadowedFileWarnings(layers, [], upload), [])
})
