import test from 'ava'
import { dataHostsFor, parseDataHosts } from '../../core/offering/data-hosts.ts'
import { listen } from './_server.ts'
import { contactsRegistry, hostAccess } from './host-policy.ts'
import { type HostTraffic, metered } from '../../core/usage/web-meter.ts'
import { contentOf, WebClient } from './web-client.ts'

test('each value of the setting decides for friends and strangers, on data and registries alike', (t) => {
  for (const [text, ...expected] of [
    ['friends', 'public', 'refused'],
    ['on', 'public', 'public'],
    ['off', 'refused', 'refused'],
    ['b.example', 'refused', 'refused'],
    ['friends,a.example', 'listed', 'listed']
  ] as const)
    for (const [at, access] of expected.entries()) {
      const hosts = dataHostsFor(parseDataHosts(text)!, at === 0)
      t.is(hostAccess(hosts, new URL('https://a.example')), access, text)
      t.is(hostAccess(hosts, new URL('http://a.example')), 'refused')
      t.not(hostAccess(hosts, new URL('https://friends')), 'listed')
      t.is(contactsRegistry(hosts, 'a.example'), access !== 'refused')
      t.true(contactsRegistry(hosts, 'ghcr.io'))
    }
  for (const wrong of ['', 'friend', 'friends,off']) t.is(parseDataHosts(wrong), undefined)
})

test('a listed server cannot redirect to one that is not allowed', async (t) => {
  let requests = 0
  const inner = await listen((_, response) => response.end(String(++requests)))
  const listed = await listen((_, response) => response.writeHead(302, { location: inner.url }).end())
  const hosts = ['on', listed.url]
  const web = new WebClient('store', { access: (url) => hostAccess(hosts, url) })
  for (const each of [inner, listed, web]) t.teardown(() => each.close())
  const request = { signal: AbortSignal.timeout(60_000) }
  await t.throwsAsync(web.get(listed.url, request), { message: /SWARM_DATA_HOSTS excludes/ })
  hosts.push(inner.url)
  t.is(String((await contentOf(await web.get(listed.url, request), 9)).bytes), '1')
})

test('jobs that share connections are each metered with their own bytes', async (t) => {
  const server = await listen((from, to) =>
    from.resume().on('end', () => to.end(Buffer.alloc(2000 * Number(from.url!.slice(1)))))
  )
  const { host } = new URL(server.url)
  const web = new WebClient('hub', { chosen: host })
  for (const each of [server, web]) t.teardown(() => each.close())
  const job = async (kb: number): Promise<void> => {
    const { promise, resolve } = Promise.withResolvers<HostTraffic>()
    const request = { method: 'PUT', content: Buffer.alloc(1000 * kb), signal: AbortSignal.timeout(60_000) } as const
    await metered(resolve, async () => await contentOf(await web.get(`${server.url}/${kb}`, request), 1e6))
    const got = await promise
    t.deepEqual([got.host, Math.floor(got.sentBytes / 1000), Math.floor(got.receivedBytes / 1000)], [host, kb, 2 * kb])
  }
  await Promise.all(Array.from({ length: 20 }, async (_, at) => await job(10 * at)))
})
