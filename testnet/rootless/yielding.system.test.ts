/** Two services of one user share a provider that declares one GPU. */
import type { ServiceList } from '../../node/workloads/serving/services.ts'
import type { ServiceView } from '../../node/workloads/serving/setup.ts'
import { NEEDS, siteOf, test } from './_test.ts'

const FLAGS = ['--gpus', '1', '--accept-claimed', '--replicas', '0..1']
const PROGRAM = ['--', 'sh', '-c', 'exec python -m http.server --bind 127.0.0.1 $PORT']
/** Well below the idle timeout, which would free the GPU too. */
const REQUEST_TIMEOUT_MS = 120_000

test(`${NEEDS} an idle replica gives its GPU to its owner's waiting service`, async (t) => {
  t.timeout(400_000)
  const site = siteOf(t)
  const provider = await (await site.root('provider', { env: { SWARM_CLAIM_GPUS: 'Fake:8GB:1' } })).start()
  const owner = await (await site.root('owner', { env: { SWARM_OFFER: 'false' } })).start()
  await provider.invite(owner)
  await owner.write({ 'index.html': 'hello' })
  const show = async (name: string): Promise<ServiceView> =>
    JSON.parse(await owner.ok('serve', 'show', name, '--json')) as ServiceView

  const chat = await owner.swarm('serve', '--name', 'chat', '--warm', 'always', ...FLAGS, ...PROGRAM)
  t.regex(chat.stderr, /^--warm always: 168 hours a week$/m)
  t.is(chat.code, 0, chat.stderr)
  await owner.ok('serve', '--name', 'embed', ...FLAGS, ...PROGRAM)
  t.like(await show('embed'), { state: 'ready' })
  t.not((await show('chat')).state, 'ready')

  const { key } = JSON.parse(await owner.ok('serve', 'list', '--json')) as ServiceList
  const response = await fetch(`${(await show('chat')).url}/`, {
    headers: { authorization: `Bearer ${key}` },
    signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS)
  })
  t.is(await response.text(), 'hello')
  t.like(await show('embed'), { state: 'idle', yieldedTo: 'chat', note: 'gave its GPU to chat' })
  t.regex(await owner.ok('serve', 'show', 'chat'), /^warm +always: 168 hours a week$/m)
  for (const name of ['chat', 'embed']) await owner.ok('serve', 'stop', name)
})
