import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { findEnvironment } from '../environment.ts'
import { cachedSettings, configFiles } from './pip-settings.ts'

const environment = await findEnvironment()
const it = environment === undefined ? test.skip : test
const NEEDS = '[needs the managed Python environment]'

it(`${NEEDS} the files that are watched are those that pip reads`, (t) => {
  const variables = [
    { HOME: '/home/a' },
    { HOME: '/home/a', XDG_CONFIG_HOME: '/own', XDG_CONFIG_DIRS: '/one:/two', PIP_CONFIG_FILE: '/named.conf' }
  ]
  for (const env of variables) {
    const listed = String(execFileSync(environment!.python, ['-I', '-m', 'pip', 'config', 'debug'], { env }))
    const files = [...listed.matchAll(/^ +(\S+), exists: /gm)].map(([, file = '']) => file)
    t.deepEqual(configFiles(environment!, env).sort(), files.sort())
  }
})

it(`${NEEDS} pip is asked again only after an edit, which counts at once`, async (t) => {
  const home = mkdtempSync(join(tmpdir(), 'swarm-pip-'))
  t.teardown(() => rmSync(home, { recursive: true }))
  const python = join(home, 'python')
  writeFileSync(python, `#!/bin/sh\necho >> ${home}/runs\nexec ${environment!.python} "$@"\n`, { mode: 0o755 })
  mkdirSync(join(home, '.pip'))
  const settings = cachedSettings({ python }, { HOME: home })
  for (const url of ['http://127.0.0.1:1/a', 'http://127.0.0.1:1/b']) {
    writeFileSync(join(home, '.pip/pip.conf'), `[global]\nindex-url = ${url}\n`)
    for (const { env } of [await settings(), await settings()]) t.is(env['PIP_INDEX_URL'], url)
  }
  t.is(readFileSync(join(home, 'runs'), 'utf8'), '\n\n')
})
