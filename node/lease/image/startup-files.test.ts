import { symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test from 'ava'
import { projectFolder } from '../environment/project/_project.ts'
import { startupFiles } from './startup-files.ts'

test('each Python of an image gets a startup file, and nothing behind a link does', async (t) => {
  const sites = [
    '/app/.venv/lib/python3.12/site-packages',
    '/home/ann/miniconda3/envs/train/lib/python3.10/site-packages',
    '/usr/lib/python3/dist-packages',
    '/usr/lib64/python3.9/site-packages'
  ]
  const all = [...sites, '/replaced/lib/python3.12/site-packages']
  const lower = projectFolder(t, Object.fromEntries(all.map((site) => [`.${site}/a.py`, ''])))
  const upper = projectFolder(t, {})
  symlinkSync(join(lower, 'replaced'), join(upper, 'replaced'))
  t.deepEqual(
    Object.keys(await startupFiles([upper, lower]))
      .map(dirname)
      .sort(),
    sites
  )
})
