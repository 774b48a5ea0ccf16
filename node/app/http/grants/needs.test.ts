import { existsSync, readFileSync } from 'node:fs'
import test from 'ava'
import { forbiddenGrantReason, manualOnlyReason } from '../../../machine/privileged/monitor/grants/paths.ts'
import { CLIENT_SIDE_RUN_ROUTES } from './described.ts'
import { GRANTS_BY_ROUTE } from './needs.ts'
import { CHANGES_GRANTS } from '../client.ts'
import { execa } from 'execa'
import { selectEntries } from '../../../files/archive/select.ts'
import { makePlace } from '../../cli/_harness.ts'

test('every route that takes a path has its grants', (t) => {
  const api = readFileSync(new URL('../api.golden.txt', import.meta.url), 'utf8')
  const routes = new Set(
    api.replaceAll('{job}', ':job').match(/^\w+ \S+(?= body\S*\.(?:path|dir|folder|output|caBundle)\b)/gm)
  )
  for (const route of routes) t.regex(route, CHANGES_GRANTS)
  t.deepEqual(
    [...routes].sort(),
    [...Object.keys(GRANTS_BY_ROUTE), ...Object.keys(CLIENT_SIDE_RUN_ROUTES).map((path) => `POST ${path}`)].sort()
  )
})

test('what would give the node root is never granted', (t) => {
  const allowed = (access: 'read' | 'write', paths: string) =>
    paths.split(' ').filter((path) => !forbiddenGrantReason({ path, access }, '/srv/a/data', ['/opt/node/bin/node']))
  t.deepEqual(allowed('read', '/ /tmp /run/x /proc/1 /srv/a /srv/ab /dev/shm/x'), ['/srv/ab', '/dev/shm/x'])
  t.deepEqual(allowed('write', '/etc/x /usr/local/bin /lib64 /opt/node /opt/out /library /share'), [
    '/opt/out',
    '/library',
    '/share'
  ])
})

test('a job grants neither a home, nor what a file in an output names', (t) => {
  t.regex(manualOnlyReason({ path: '/home/anna', access: 'read' }, []) ?? '', /swarm grant add \/home\/anna`/)
  const wanted = { path: '/home/anna/key', access: 'read', namedIn: '/out/.git' } as const
  t.is(manualOnlyReason(wanted, []), undefined)
  t.regex(manualOnlyReason(wanted, ['/out']) ?? '', /could have written/)
})

test('an upload runs no filter of its repository, which a confined node could have written', async (t) => {
  const { workDir: cwd, env } = makePlace(t)
  const script = `git init -q; git add .; echo '*' > .gitignore
    echo '* filter=a' > .gitattributes; git config filter.a.clean 'touch ran; cat'; touch -t 200001010000 train.py`
  await execa('sh', ['-ec', script], { cwd, env })
  t.like((await selectEntries(cwd, { maxEntries: 9 })).entries, [{ path: 'train.py' }])
  t.false(existsSync(`${cwd}/ran`))
})

test('many inputs do not widen the grant of another', async (t) => {
  const clips = Array.from({ length: 65 }, (_, at) => `/mnt/d/clips/${at}/a.wav`)
  const others = ['/home/u/private/a', '/home/u/private/b', '/srv/a/b/c/d/e']
  const inputs = [...others.map((path) => `${path}/*`), ...clips]
  const needs = await GRANTS_BY_ROUTE['POST /v1/privacy/check']?.({ jobs: [{ inputs, from: '/project' }] })
  t.deepEqual(
    needs?.wanted.map(({ path }) => path),
    [...others, '/mnt/d/clips']
  )
})

test('inputs in many directories are one grant', async (t) => {
  const inputs = Array.from({ length: 1000 }, (_, at) => `clips/${at}/a.wav`)
  const needs = await GRANTS_BY_ROUTE['POST /v1/privacy/check']?.({ jobs: [{ inputs, from: '/project' }] })
  t.like(needs?.wanted, [{ path: '/project/clips' }, undefined])
})
