import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test from 'ava'
import { defaultDataDir, expandPath } from '../config/index.ts'
import { absoluteTarget, parseTarget } from '../notify/target.ts'
import { cacheFolder, homeFolder, mendUserFolders } from './user-folders.ts'

const MAIN = fileURLToPath(new URL('../../app/cli/main.ts', import.meta.url))

test('an empty or relative home folder never leads into the current one', (t) => {
  const home = homeFolder({})
  for (const HOME of ['', 'ann', './ann']) {
    t.is(homeFolder({ HOME }), home)
    t.is(defaultDataDir({ HOME }), join(home, '.local/share/swarm'))
    t.is(expandPath('~/data', { HOME }), join(home, 'data'))
  }
  t.is(expandPath('~', { HOME: '/home/ann' }), '/home/ann')
  t.like(parseTarget(absoluteTarget('~/bin/tell me') ?? ''), { words: [`${home}/bin/tell`, 'me'] })
})

test('the cache directory is an absolute XDG_CACHE_HOME, or else ~/.cache', (t) => {
  t.is(cacheFolder({ HOME: '/home/ann', XDG_CACHE_HOME: '/cache' }), '/cache')
  for (const XDG_CACHE_HOME of [undefined, '', 'cache'])
    t.is(cacheFolder({ HOME: '/home/ann', XDG_CACHE_HOME }), '/home/ann/.cache')
})

test('programs that a node starts get whole paths, or no variable', (t) => {
  const env = { HOME: '', XDG_CACHE_HOME: '', XDG_DATA_HOME: 'data', XDG_STATE_HOME: '/state', TMPDIR: '.', PATH: '' }
  mendUserFolders(env)
  t.deepEqual(env as object, { HOME: homeFolder({}), XDG_STATE_HOME: '/state', PATH: '' })
})

test('with an empty HOME, swarm puts its node into the home folder of the user and nothing into the current one', (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'swarm-home-'))
  t.teardown(() => rmSync(cwd, { recursive: true }))
  const env = { PATH: process.env['PATH'], HOME: '', XDG_DATA_HOME: '', TMPDIR: 'tmp' }
  const { stdout, stderr } = spawnSync(process.execPath, [MAIN, 'config', '--json'], { cwd, env, encoding: 'utf8' })
  t.is(JSON.parse(stdout).file, join(userInfo().homedir, '.local/share/swarm/config.json'), stderr)
  t.deepEqual(readdirSync(cwd), [])
})
