import test from 'ava'
import { apiClient } from '../../../http/client.ts'
import { socketPath } from '../../../http/socket.ts'
import { makePlace, serveDouble } from '../../_harness.ts'
import { withHubNotices } from './hub-notices.ts'

test('the node learns the token of a person before it lists a model, and of no other data set', async (t) => {
  const { dataDir } = makePlace(t)
  const node = await serveDouble(t, dataDir)
  const client = apiClient(socketPath(dataDir))
  const submit = async (path: string, hub?: string): Promise<void> =>
    await withHubNotices(
      client,
      { data: [{ name: 'model', path, ...(hub === undefined ? {} : { hub }) }] },
      () => {},
      async () => void node.calls.push(['submit', path]),
      { HF_TOKEN: 'hf_mine' }
    )
  await submit('/data')
  await submit('hf:a/b')
  await submit('hf:a/b', 'https://hub.example')
  t.deepEqual(node.calls, [
    ['submit', '/data'],
    ['useToken', 'hf_mine', undefined],
    ['submit', 'hf:a/b'],
    ['useToken', 'hf_mine', 'https://hub.example'],
    ['submit', 'hf:a/b']
  ])
})
