import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import test from 'ava'
import { folderWith } from '../../../core/store/_files.ts'
import { eraseEnvironment } from './erase.ts'
import { SetupResults, setupKey } from './setup-results.ts'

test("deletion and eviction keep the user's files in the directory for environments", async (t) => {
  const digest = 'a'.repeat(64)
  const users = ['packages/tool/main.py', 'wheels/torch/a.whl', 'wheels/b.whl', 'uses/notes/a', 'my-setup-scripts/a']
  const orphans = [`packages/${digest}-py3.12/about.json`, `wheels/${digest}/`]
  const dir = folderWith(t, ...users, ...orphans, 'locks/')
  writeFileSync(join(dir, 'locks', digest), 'torch==2.0')
  t.true(await eraseEnvironment(dir, digest))
  const key = setupKey({ self: 'olga', requester: 'anna' }, 'make')
  t.true(await new SetupResults({ dir, maxBytes: 1 }).add(key, 1, Readable.from(['a'])))
  t.deepEqual(
    [...users, ...orphans].filter((path) => existsSync(join(dir, path))),
    users
  )
})
