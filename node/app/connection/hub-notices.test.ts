import test from 'ava'
import { scratch, writeSet } from '../../files/data/_sets.ts'
import { plainSink } from '../terminal/output.ts'
import { apiClient } from '../http/client.ts'
import { socketPath } from '../http/socket.ts'
import { makePlace, serveDouble } from '../cli/_harness.ts'
import { printModelsByName, withHubNotices, warnOfAptModules } from './hub-notices.ts'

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

test("a refused image names the person's broken credential helper once, also if the node has other helpers", async (t) => {
  const { dataDir } = makePlace(t)
  const HOME = await writeSet(await scratch(t), { '.docker/config.json': '{"credsStore":"cloud"}' })
  const refused = 'a is private: log in with `docker login docker.io`'
  const named = `${refused}. The credential helper docker-credential-cloud is not installed, or not on PATH`
  const submit = (message: string): Promise<void> =>
    withHubNotices(
      apiClient(socketPath(dataDir)),
      { image: 'a' },
      () => {},
      () => Promise.reject(new Error(message)),
      { HOME, PATH: HOME }
    )
  for (const message of [refused, named]) await t.throwsAsync(submit(message), { message: named })
  await t.throwsAsync(submit('no provider'), { message: 'no provider' })
})

test('Python modules that are named in --apt cause a warning', (t) => {
  const said = (name: string): string => {
    let text = ''
    warnOfAptModules(
      plainSink((more) => void (text += String(more))),
      { name, count: 3, sizeBytes: 1 }
    )
    return text
  }
  t.regex(said('jq 1.6, python3-tqdm 4.64.1-1, python3-yaml 6.0'), /--apt python3-tqdm,python3-yaml: .*--requirements/)
  t.is(said('libpython3-dev 3.11, python3-dev 3.11'), '')
})

test('says where a model loaded by name differs from a local run', (t) => {
  const said = (job: Parameters<typeof printModelsByName>[1], shell = {}): string => {
    let text = ''
    printModelsByName(
      plainSink((part) => (text += part)),
      job,
      shell
    )
    return text
  }
  t.is(said({ data: [{ name: 'm', path: 'hf:a/b' }] }), '')
  t.is(said({ env: { HF_TOKEN: 'x' }, needs: { egress: 'internet' } }), '')
  t.regex(said({ env: { HF_TOKEN: 'x' } }), /HF_TOKEN has no effect/)
  t.regex(said({}, { HF_ENDPOINT: 'http://127.0.0.1:1' }), /provider's hub/)
  t.regex(said({ data: [{ name: 'm', path: 'hf:a/b@v1' }] }), /revision v1/)
})
