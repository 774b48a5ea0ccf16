import { chmodSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { scratch, writeSet } from '../data/_sets.ts'
import { GivenLogins } from './given-logins.ts'
import { findLogin, loginText, parseLogin } from './login.ts'

const GHCR = { host: 'ghcr.io', repository: 'owner/name' }
const HUB = { host: 'docker.io', repository: 'library/python' }

function authOf(text: string): { auth: string } {
  return { auth: Buffer.from(text).toString('base64') }
}

/** A home folder with these files, as JSON. */
async function homeOf(t: ExecutionContext, files: Record<string, unknown>): Promise<string> {
  const texts = Object.entries(files).map(([path, value]) => [path, JSON.stringify(value)])
  return await writeSet(await scratch(t), Object.fromEntries(texts))
}

test('a login is found where docker and podman have it', async (t) => {
  const HOME = await homeOf(t, {
    '.docker/config.json': {
      auths: {
        'https://index.docker.io/v1/': authOf('me:hub'),
        'ghcr.io': authOf('me:a:b'),
        'https://old.example/v2/': authOf('me:old'),
        'azure.example': { ...authOf('00000000:'), identitytoken: 'refresh' }
      }
    },
    'run/containers/auth.json': { auths: { 'quay.io/owner': authOf('robot:part'), 'quay.io': authOf('me:all') } },
    'other/config.json': { auths: { 'ghcr.io': authOf('me:other') } },
    named: { auths: { 'ghcr.io': authOf('me:named') } }
  })
  const env = { HOME, XDG_RUNTIME_DIR: join(HOME, 'run') }
  const repository = 'owner/name'
  t.deepEqual(await findLogin(HUB, env), { username: 'me', password: 'hub' })
  t.deepEqual(await findLogin(GHCR, env), { username: 'me', password: 'a:b' })
  t.deepEqual(await findLogin({ host: 'old.example', repository }, env), { username: 'me', password: 'old' })
  t.deepEqual(await findLogin({ host: 'azure.example', repository }, env), { identityToken: 'refresh' })
  t.deepEqual(await findLogin({ host: 'quay.io', repository }, env), { username: 'robot', password: 'part' })
  t.deepEqual(await findLogin({ host: 'quay.io', repository: 'x' }, env), { username: 'me', password: 'all' })
  t.is(await findLogin({ host: 'none.example', repository }, env), undefined)
  t.like(await findLogin(GHCR, { ...env, DOCKER_CONFIG: join(HOME, 'other') }), { password: 'other' })
  t.like(await findLogin(GHCR, { ...env, REGISTRY_AUTH_FILE: join(HOME, 'named') }), { password: 'named' })
})

test('the helper programs of docker are asked, and one that is missing hides no other login', async (t) => {
  const HOME = await homeOf(t, {
    '.docker/config.json': {
      credsStore: 'missing',
      credHelpers: { 'ghcr.io': 'test', 'azure.example': 'test' },
      auths: { 'https://index.docker.io/v1/': authOf('me:hub'), 'ghcr.io': {} }
    }
  })
  const helper = join(HOME, 'bin', 'docker-credential-test')
  const script = `#!/bin/sh
read -r server
case $server in
  ghcr.io) echo '{"ServerURL":"ghcr.io","Username":"me","Secret":"kept"}' ;;
  azure.example) echo '{"Username":"<token>","Secret":"refresh"}' ;;
  *) echo 'credentials not found in native keychain'; exit 1 ;;
esac`
  await writeSet(dirname(helper), { 'docker-credential-test': script })
  chmodSync(helper, 0o755)
  const env = { HOME, PATH: `${dirname(helper)}:/usr/bin:/bin` }
  t.deepEqual(await findLogin(GHCR, env), { username: 'me', password: 'kept', isFromHelper: true })
  t.deepEqual(await findLogin({ host: 'azure.example', repository: 'x' }, env), {
    identityToken: 'refresh',
    isFromHelper: true
  })
  t.deepEqual(await findLogin(HUB, env), { username: 'me', password: 'hub' })
})

test('a login can be passed on as one word, and other words are none', (t) => {
  for (const login of [{ username: 'me', password: 'ü: x' }, { identityToken: 'a.b:c' }])
    t.deepEqual(parseLogin(loginText(login)), login)
  for (const text of ['', 'basic:', 'basic:eA==', 'other:eDp5']) t.is(parseLogin(text), undefined, text)
})

test("a helper's secret never reaches the disk", async (t) => {
  const login = (password: string) => ({ username: 'me', password })
  const dir = await homeOf(t, {})
  const onDisk = (): string[] =>
    readdirSync(dir).flatMap((name) => Object.keys(JSON.parse(readFileSync(join(dir, name), 'utf8'))))
  const logins = new GivenLogins(dir)
  for (const host of ['b', 'c']) t.true(logins.set(`${host}.example/x`, loginText(login('from a file'))))
  t.true(logins.set('c.example/x', loginText({ ...login('from a helper'), isFromHelper: true })))
  t.like(logins.get('c.example/x'), login('from a helper'))
  t.deepEqual(onDisk(), ['b.example/x'])
  t.deepEqual(new GivenLogins(dir).get('b.example/x'), login('from a file'))
})
