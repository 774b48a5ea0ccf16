import { writeFileSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { scratch, writeSet } from '../data/_sets.ts'
import { layerOf, miniImage } from './_mini-image.ts'
import { type TestRegistry, testRegistry } from './_registry.ts'
import { writeProgram } from './file/_builder.ts'
import { Images } from './images.ts'
import { loginText } from './login.ts'

const LAYER = layerOf({ 'etc/os-release': 'ID=test\n' })

async function opened(t: ExecutionContext) {
  const registry = await testRegistry()
  const home = await scratch(t)
  const env = { HOME: home, PATH: `${join(home, 'bin')}:/usr/bin:/bin` }
  const images = new Images({ dir: await scratch(t), env, registries: [registry.host] })
  t.teardown(() => (images.close(), registry.close()))
  return { registry, home, images, name: registry.push('a/b:1', miniImage([LAYER], { packing: 'none' })) }
}

/** How each registry answers a token that has expired. */
const EXPIRED: Record<string, (registry: TestRegistry) => [status: number, headers: Record<string, string>]> = {
  NGC: ({ host }) => [401, { 'www-authenticate': `Bearer realm="http://${host}/login-only",service="registry"` }],
  ECR: () => [403, {}],
  'ECR Public': () => [400, {}]
}

for (const [kind, answer] of Object.entries(EXPIRED))
  test(`a token that expires as at ${kind} is renewed by requester and provider`, async (t) => {
    const { registry, images, name } = await opened(t)
    const { list } = await images.resolve(name)
    const pull = async (): Promise<Buffer[]> =>
      await Array.fromAsync(
        images.source(list)!.read('', [list.chunks[1]!], new AbortController().signal),
        ({ bytes }) => Buffer.from(bytes!)
      )
    await pull()
    registry.expireTokens()
    registry.trouble = ({ url, headers }: IncomingMessage, response: ServerResponse) => {
      const isOld = headers.authorization === 'Bearer a/b-1'
      if (isOld) response.writeHead(...answer(registry)).end()
      else if (url?.startsWith('/login-only') === true) response.writeHead(401).end()
      return response.writableEnded
    }
    registry.asked.length = 0
    t.deepEqual(await Promise.all([pull(), pull(), pull()]), [[LAYER], [LAYER], [LAYER]])
    t.is(registry.asked.filter((path) => path.startsWith('/token')).length, 1)
    t.is((await images.resolve(name)).list.digest, list.digest)
  })

for (const scheme of ['token', 'basic'])
  test(`a helper is asked again once the login that it gave has expired (${scheme} authentication)`, async (t) => {
    const { registry, home, images, name } = await opened(t)
    await writeSet(home, { '.docker/config.json': '{"credsStore":"cloud"}' })
    writeProgram(join(home, 'bin'), 'docker-credential-cloud', '#!/bin/sh\ncat "$HOME/secret"')
    const helperSays = (Secret: string): void =>
      writeFileSync(join(home, 'secret'), JSON.stringify({ Username: 'AWS', Secret }))
    const accept = (password: string): void => {
      registry.login = { username: 'AWS', password }
      registry.expireTokens()
    }
    if (scheme === 'basic') {
      registry.usesTokens = false
      registry.trouble = ({ url = '', headers: { authorization } }, response) => {
        if (!url.startsWith('/v2/') || authorization === `Basic ${btoa(`AWS:${registry.login?.password}`)}`)
          return false
        if (authorization === undefined) response.writeHead(401, { 'www-authenticate': 'Basic realm="ecr"' }).end()
        else response.writeHead(403).end()
        return true
      }
    }
    accept('monday')
    images.useLogin(name, loginText({ username: 'AWS', password: 'monday', isFromHelper: true }))
    const { holding } = await images.resolve(name)
    for (const day of ['tuesday', 'wednesday']) {
      accept(day)
      helperSays(day)
      t.true((await images.resolve(name)).isPrivate)
    }
    accept('thursday')
    await t.throwsAsync(images.resolve(name), { message: /your login has expired or has no access.*`docker login / })
    helperSays('thursday')
    t.deepEqual(Buffer.from((await holding.read(1))!), LAYER, 'a job that runs gets its layers')
  })

test('a job that is canceled while it fetches a token does not fail another one', async (t) => {
  const { registry, images, name } = await opened(t)
  const asked = Promise.withResolvers<void>()
  registry.trouble = ({ url }) => url?.startsWith('/token') === true && (asked.resolve(), true)
  const left = new AbortController()
  const first = images.resolve(name, left.signal)
  await asked.promise
  registry.trouble = undefined
  const second = images.resolve(name)
  left.abort(new Error('left'))
  await t.throwsAsync(first)
  t.is((await second).name, name)
})

test('a helper that does not work is named if the image is refused, and hides no public image', async (t) => {
  const helper = 'run again. The credential helper docker-credential-cloud'
  for (const [script, ending] of [
    [undefined, `${helper} is not installed, or not on PATH`],
    ['echo "SSO session expired," >&2; echo "run x login" >&2', `${helper} failed: SSO session expired, run x login`],
    ['echo "keyring is locked"', `${helper} failed: keyring is locked`],
    [`echo '{"Secret":"hidden"}'`, `${helper} failed: exit code 1`],
    ['echo "credentials not found in native keychain"', 'run again']
  ] as const) {
    const { registry, home, images, name } = await opened(t)
    await writeSet(home, { '.docker/config.json': '{"credsStore":"cloud"}' })
    if (script !== undefined) writeProgram(join(home, 'bin'), 'docker-credential-cloud', `#!/bin/sh\n${script}\nexit 1`)
    await images.resolve(name)
    registry.login = { username: 'me', password: 'secret' }
    registry.expireTokens()
    await t.throwsAsync(images.resolve(name), { message: (message) => message.endsWith(ending) })
  }
})
