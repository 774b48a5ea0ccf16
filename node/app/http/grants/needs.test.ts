import { readFileSync } from 'node:fs'
import test from 'ava'
import { neverGranted, onlyByHand } from '../../../machine/privileged/monitor/grants/paths.ts'
import { DESCRIBED } from './described.ts'
import { NEEDS } from './needs.ts'
import { CHANGES_GRANTS } from '../client.ts'

test('every route that takes a path has its grants', (t) => {
  const api = readFileSync(new URL('../api.golden.txt', import.meta.url), 'utf8')
  const routes = new Set(
    api.replaceAll('{job}', ':job').match(/^\w+ \S+(?= body\S*\.(?:path|dir|folder|output|caBundle)\b)/gm)
  )
  for (const route of routes) t.regex(route, CHANGES_GRANTS)
  t.deepEqual(
    [...routes].sort(),
    [...Object.keys(NEEDS), ...Object.keys(DESCRIBED).map((path) => `POST ${path}`)].sort()
  )
})

test('what would give the node root is never granted', (t) => {
  const allowed = (access: 'read' | 'write', paths: string) =>
    paths.split(' ').filter((path) => !neverGranted({ path, access }, '/srv/a/data', ['/opt/node/bin/node']))
  t.deepEqual(allowed('read', '/ /tmp /run/x /proc/1 /srv/a /srv/ab /dev/shm/x'), ['/srv/ab', '/dev/shm/x'])
  t.deepEqual(allowed('write', '/etc/x /usr/local/bin /lib64 /opt/node /opt/out /library /share'), [
    '/opt/out',
    '/library',
    '/share'
  ])
})

test('a job grants neither a home, nor what a file in an output names', (t) => {
  t.regex(onlyByHand({ path: '/home/anna', access: 'read' }, []) ?? '', /swarm grant add \/home\/anna`/)
  const wanted = { path: '/home/anna/key', access: 'read', namedIn: '/out/.git' } as const
  t.is(onlyByHand(wanted, []), undefined)
  t.regex(onlyByHand(wanted, ['/out']) ?? '', /could have written/)
})
