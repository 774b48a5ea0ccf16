import { execFileSync } from 'node:child_process'
import { appendFileSync, chmodSync, cpSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { projectFolder } from '../lease/environment/project/_project.ts'
import { indexVariables, PACKAGE_INDEX_URL } from '../lease/sandbox/index-variables.ts'
import { JOB_API_URL } from '../lease/sandbox/spec.ts'

const DIGEST = '0123456789abcdef'.repeat(4)
const CHANGED = 'from _swarm_files.changes import changed; print([path for path, _ in changed(onerror=print)])'

function lockOf(registry: string, folder: string): string {
  return `[[package]]
name = "tiny-dep"
source = { registry = "${registry}" }
dependencies = [
    { name = "other" },
]
wheels = [
    { url = "${folder}/tiny_dep-1-py3-none-any.whl", hash = "sha256:${DIGEST}", size = 1 },
]
`
}

test("uv in a job gets the lock's files from the provider's index, and that lock is no result, but lost if it has other packages", (t) => {
  const lock = lockOf('https://pypi.org/simple', 'https://files.pythonhosted.org/packages/ab/cd/ef')
  const root = projectFolder(t, {
    'env/bin/uv': '#!/bin/sh\ncat ../uv.lock',
    'sent/uv.lock': lock,
    'sent/src/a.py': ''
  })
  chmodSync(join(root, 'env/bin/uv'), 0o755)
  cpSync(join(root, 'sent'), join(root, 'work'), { recursive: true, preserveTimestamps: true })
  const env = { PATH: process.env['PATH'], SWARM_ROOT: root, PYTHONPATH: import.meta.dirname }
  const uv = (variables: object): string =>
    execFileSync('sh', [join(import.meta.dirname, '_swarm_bin/uv'), 'sync'], {
      cwd: join(root, 'work/src'),
      env: { ...env, ...variables }
    }).toString()
  t.is(uv({}), lock)
  t.is(uv(indexVariables()), lockOf(PACKAGE_INDEX_URL, `${JOB_API_URL}/pypi/files/tiny-dep/${DIGEST.slice(0, 16)}`))
  const changed = (): string => execFileSync('python3', ['-B', '-c', CHANGED], { env }).toString()
  t.notRegex(changed(), /uv\.lock/)
  appendFileSync(join(root, 'work/uv.lock'), '\n[[package]]\nname = "other"\nversion = "1"\n')
  t.regex(changed(), /run `uv lock` on your machine: 'uv\.lock'\n(?!.*uv\.lock)/)
})
