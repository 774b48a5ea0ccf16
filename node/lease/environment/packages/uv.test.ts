import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import type { PythonEnvironment } from '../python.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { explainPip } from './explain.ts'
import { pipProblem } from './pip-problem.ts'
import { parsePylock, preferencesOf, wheelsOf } from './pylock.ts'
import { uvEnvironment, withUv } from './uv.ts'

test('uv takes packages from where pip’s settings say', (t) => {
  t.like(
    uvEnvironment({
      PIP_INDEX_URL: 'https://u:p@index.example/simple',
      PIP_EXTRA_INDEX_URL: 'file:///a file:///b',
      PIP_FIND_LINKS: '/opt/wheels /srv/more',
      PIP_CERT: '/etc/ssl/x.pem',
      PIP_PROXY: 'http://proxy:3128',
      PIP_DEFAULT_TIMEOUT: '180',
      PIP_TIMEOUT: '20'
    }),
    {
      UV_DEFAULT_INDEX: 'https://u:p@index.example/simple',
      UV_INDEX: 'file:///a file:///b',
      UV_FIND_LINKS: '/opt/wheels,/srv/more',
      SSL_CERT_FILE: '/etc/ssl/x.pem',
      HTTPS_PROXY: 'http://proxy:3128',
      UV_HTTP_TIMEOUT: '20',
      UV_INDEX_STRATEGY: 'unsafe-best-match'
    }
  )
  t.false('UV_DEFAULT_INDEX' in uvEnvironment({}), 'the usual index without settings')
})

test('pip does what uv cannot do, and the reason is reported without addresses', async (t) => {
  const path = await mkdtemp(join(tmpdir(), 'swarm-uv-'))
  t.teardown(async () => await rm(path, { recursive: true }))
  const lines: string[] = []
  const use = async (output: string | undefined, env: Record<string, string> = {}, pip = async () => 'by pip') => {
    const host = { environment: { path } as PythonEnvironment, settings: async () => ({ env, readOnly: [] }) }
    const work = async (flags: string) => (output === undefined ? { result: `done${flags}` } : { output })
    return await withUv(host, (line) => lines.push(line), work, pip)
  }
  t.is(await use(undefined), 'by pip')
  t.regex(lines.pop() ?? '', /^using pip.*created without uv/)

  await mkdir(join(path, 'bin'))
  await writeFile(join(path, 'bin', 'uv'), '')
  t.is(await use(undefined), 'done')
  t.is(await use(undefined, { PIP_NO_INDEX: '1' }), 'done --no-index')
  t.deepEqual(lines, [])
  t.is(await use('error: No solution\n  cause: Because x is not at https://u:p@index.corp/simple\n'), 'by pip')
  t.is(lines.pop(), 'uv failed, falling back to pip: Because x is not at (an address)')

  // pip would wait for the same index again. With another index it may still find everything.
  const refused = 'error: Request failed\n  cause: Connection refused (os error 111)\n'
  await t.throwsAsync(use(refused), { code: LayerErrorCode.unreachable, message: /Connection refused/ })
  t.is(await use(refused, { PIP_EXTRA_INDEX_URL: 'file:///x' }), 'by pip')
})

test('a package that only a silent index has is not called missing, though another index has answered', async (t) => {
  const path = await mkdtemp(join(tmpdir(), 'swarm-uv-'))
  t.teardown(async () => await rm(path, { recursive: true }))
  await mkdir(join(path, 'bin'))
  await writeFile(join(path, 'bin', 'uv'), '')
  const env = { PIP_EXTRA_INDEX_URL: 'https://other.example/simple' }
  const host = { environment: { path } as PythonEnvironment, settings: async () => ({ env, readOnly: [] }) }
  const missing = explainPip(
    pipProblem('ERROR: Could not find a version that satisfies the requirement a==2 (from versions: 1)'),
    []
  )
  const fail = async (reason: string, error: Error = missing) =>
    await t.throwsAsync(
      withUv(
        host,
        () => {},
        async () => ({ output: `error: Failed to fetch: http://a/simple/a/\n  cause: ${reason}` }),
        async () => await Promise.reject(error)
      )
    )
  const code = LayerErrorCode.unreachable
  t.like(await fail('error sending request for url (http://a/)\n  cause: operation timed out'), {
    code,
    isFinal: false
  })
  t.regex(
    (await fail('HTTP status server error (503 Service Unavailable) for url (http://a/)')).message,
    /\(503 Service/
  )
  t.like(await fail('something new'), { code })
  const full = new LayerError(LayerErrorCode.full, 'no space')
  t.is(await fail('operation timed out', full), full)
})

test('only wheels that an index offers over the network are taken from others', (t) => {
  const sha256 = 'c'.repeat(64)
  const found = (wheel: object) =>
    wheelsOf(
      JSON.stringify({
        'lock-version': '1.0',
        packages: [{ name: 'torch', version: '2.9.0+cu126', wheels: [{ size: 9, hashes: { sha256 }, ...wheel }] }]
      })
    )
  const fileName = 'torch-2.9.0+cu126-cp311-cp311-linux_x86_64.whl'
  const url = `https://h/whl/${fileName.replace('+', '%2B')}`
  t.deepEqual(found({ url }), [{ name: 'torch', url, fileName, sha256, sizeBytes: 9 }])
  for (const other of ['file:///w/torch.whl', 'https://u:p@h/torch.whl', 'https://h/a%2F..%2Ftorch.whl', 'https://h/x'])
    t.deepEqual(found({ url: other }), [], other)
  t.deepEqual(found({ url, size: undefined }), [], 'its size is not known')
})

test('uv’s lock file becomes a lock of wheels with hashes', (t) => {
  const sha256 = 'c'.repeat(64)
  const lock = (wheels: object[]) =>
    JSON.stringify({ 'lock-version': '1.0', packages: [{ name: 'Tiny_Dep', version: '1.2', wheels }] })
  const entry = { name: 'tiny-dep', version: '1.2', marker: '', hashes: [sha256] }
  t.deepEqual(parsePylock(lock([{ url: 'https://h/t.whl', hashes: { sha256 } }])), [entry])
  for (const text of [lock([]), lock([{ url: 'https://h/t.whl', hashes: {} }]), '{}', 'not json'])
    t.throws(() => parsePylock(text), { code: LayerErrorCode.failed }, text)
  t.regex(preferencesOf(new Map([['ray', '2.60.0']])), /\[\[packages\]\]\nname = "ray"\nversion = "2\.60\.0"\n/)
})
