import { pathToFileURL } from 'node:url'
import test from 'ava'
import type { Contacts } from '../../../protocol/contacts.ts'
import { startDir, withProjectPaths, withProjectUrls } from '../../lease/sandbox/start-dir.ts'
import { decodeFields, encodeFields, withLocalPaths, withoutOptionalPaths } from '../../lease/work/private-fields.ts'
import { inPlaceProblem, withInPlace } from './in-place.ts'
import { localMountsOf, mayLearnLocalPath } from './local-paths.ts'

const localPaths = { project: '/home/ann/a $& b', home: '/home/ann' }
const CONTACTS: Contacts = { mine: ['own'], friends: { ben: 'ben' }, banned: [] }

test('the members of a job learn the path only if none of them is a stranger', (t) => {
  t.true(mayLearnLocalPath(CONTACTS, ['own', 'ben']))
  t.false(mayLearnLocalPath(CONTACTS, ['ben', 'eve']))
  t.true(mayLearnLocalPath({ ...CONTACTS, isPrivate: true }, ['eve']))
  const managed = { ...CONTACTS, isPrivate: true, members: { eve: 'member:eve' } } as const
  t.true(mayLearnLocalPath(managed, ['eve', 'own']))
  t.false(mayLearnLocalPath(managed, ['eve', "a machine with ben's token"]))
})

test('without --in-place, no provider gets the home directory, and a stranger gets nothing', (t) => {
  const env = encodeFields({ localMounts: localMountsOf({ localPaths }) })
  t.deepEqual(decodeFields(env).localMounts, { project: localPaths.project })
  t.deepEqual(withoutOptionalPaths(env), {})
  t.is(startDir(withLocalPaths({ ...env, SWARM_PROJECT_DIR: '/etc' })), '/work')
})

test('in place, variables and commands name the local path again', (t) => {
  const fields = { localMounts: localMountsOf({ localPaths, inPlace: true }), subdir: 'sub', pathVariables: ['DB'] }
  const sent = { ...encodeFields(fields), DB: 'sqlite:////work/a.db', PYTHONPATH: '/work/src:/opt', OWN: '/work' }
  const env = withLocalPaths(withoutOptionalPaths(sent))
  const { project, home } = localPaths
  t.like(env, { HOME: home, DB: `sqlite:///${project}/a.db`, PYTHONPATH: `${project}/src:/opt`, OWN: '/work' })
  t.is(startDir(env), `${project}/sub`)
  t.deepEqual(withProjectPaths(['/work/a.py', '/workspace'], env), [`${project}/a.py`, '/workspace'])
  const url = pathToFileURL(project).href
  t.deepEqual(withProjectUrls(['-e file:///work/lib', '-e file:///work', 'a @ file:///ray/work/a'], env), [
    `-e ${url}/lib`,
    `-e ${url}`,
    'a @ file:///ray/work/a'
  ])
})

test('a provider ignores paths that it may not give', (t) => {
  for (const text of ['', '{', 'project=/usr', 'project=/srv/../etc', 'project=/srv/a&home=/ray', 'home=/root'])
    t.is(decodeFields({ SWARM_LOCAL_PATHS: text }).localMounts, undefined, text)
})

test('a path that no provider may give refuses only a job that runs in place', (t) => {
  const job = { localPaths: { project: '/usr/src/app', home: '/root' }, env: {} }
  t.is(inPlaceProblem(job), undefined)
  t.is(localMountsOf(job), undefined)
  t.regex(inPlaceProblem({ ...job, inPlace: true })?.join() ?? '', /\/usr\/src\/app is in \/usr.*without --in-place/)
  t.regex(inPlaceProblem({ inPlace: true, env: {} })?.join() ?? '', /uploads no directory/)
  t.regex(inPlaceProblem({ inPlace: true, localPaths, env: { HOME: '/tmp' } })?.join() ?? '', /remove HOME/)
})

test('a job is displaced only if nobody chose /work for it', (t) => {
  const inSystem = { localPaths: { project: '/usr/src/app', home: '/root' } }
  for (const job of [inSystem, { localPaths, env: { HOME: '/tmp' } }]) {
    t.like(withInPlace(withInPlace(job, true), true), { inPlace: false, isDisplaced: true })
    t.is(withInPlace(job, false).isDisplaced, undefined)
    t.is(withInPlace({ ...job, inPlace: false }, true).isDisplaced, undefined)
  }
  t.is(withInPlace({ localPaths }, true).isDisplaced, undefined)
})

test('a provider ignores a login that is not a plain name', (t) => {
  const userOf = (login: string) => withLocalPaths(encodeFields({ localMounts: localPaths, login }))['USER']
  t.deepEqual(['ann.lee', 'a:x:0', 'ann\n', ''].map(userOf), ['ann.lee', undefined, undefined, undefined])
})
