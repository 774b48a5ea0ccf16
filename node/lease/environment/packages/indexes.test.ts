import test from 'ava'
import { LayerErrorCode } from '../errors.ts'
import { cudaOfIndex, hasIndexLogin, hasOwnIndex, takeIndexes, withIndexes } from './indexes.ts'
import type { PipHost } from './pip.ts'
import { parseRequirements } from './requirements.ts'

const CU130 = 'https://download.pytorch.org/whl/cu130'

test('lines that name an index become needs of the job, and comments of the file', (t) => {
  const { text, indexes } = takeIndexes(
    `--index-url ${CU130}\ntorch==2.13.0\n--extra-index-url=https://pypi.example/simple # ours\n`
  )
  t.deepEqual(indexes, { index: CU130, extraIndexes: ['https://pypi.example/simple'] })
  t.deepEqual(
    parseRequirements(text).map(({ name, line }) => [name, line]),
    [['torch', 2]]
  )
  t.true(text.includes('cu130'), 'another index makes another file')
  t.deepEqual(takeIndexes('torch\n'), { text: 'torch\n', indexes: {} })
})

test('an index with a password, a path or a word behind it is refused, and not repeated in the message', (t) => {
  for (const url of ['https://u:canary@h/simple', 'file:///canary', 'https://h/canary --pre', 'https://h/?k=canary'])
    t.throws(() => takeIndexes(`torch\n-i ${url}`), {
      code: LayerErrorCode.requirements,
      message: /^requirements, line 2: (?!.*canary)/
    })
})

test('the index says for which CUDA version torch is built', (t) => {
  t.is(cudaOfIndex({ index: CU130 }), '13.0')
  t.is(cudaOfIndex({ extraIndexes: ['https://download.pytorch.org/whl/cu126'] }), '12.6')
  t.is(cudaOfIndex({ index: 'https://download.pytorch.org/whl/cpu' }), '')
  t.is(cudaOfIndex({ index: 'https://pypi.example/simple' }), '', 'nobody knows')
  t.is(cudaOfIndex({}), undefined, 'PyPI')
})

test('pip gets the job’s index instead of PyPI, and others beside those of the owner', async (t) => {
  const env = { PIP_EXTRA_INDEX_URL: 'file:///opt/own', PIP_CERT: '/x.pem' }
  const host = { settings: async () => ({ env, readOnly: ['/x.pem'] }) } as unknown as PipHost
  const used = async (needs: object, allowed: string[]) => (await withIndexes(host, needs, allowed).settings()).env
  t.deepEqual(await used({ index: CU130 }, ['pytorch']), { ...env, PIP_INDEX_URL: CU130 })
  t.deepEqual(await used({ extraIndexes: [CU130] }, ['pytorch=http://127.0.0.1:8000']), {
    ...env,
    PIP_EXTRA_INDEX_URL: 'file:///opt/own http://127.0.0.1:8000/cu130'
  })
  t.is(withIndexes(host, { index: '', extraIndexes: [] }, []), host)
  t.throws(() => withIndexes(host, { index: 'https://pypi.example/simple' }, ['pytorch']), {
    code: LayerErrorCode.failed,
    message: /does not allow the package index https:\/\/pypi\.example\/simple$/
  })
})

test('a mirror in pip’s settings counts as the owner’s own index, and extra ones do not', (t) => {
  t.true(hasOwnIndex({ env: { PIP_INDEX_URL: 'https://mirror.example/simple' } }))
  t.true(hasOwnIndex({ env: { PIP_NO_INDEX: '1' } }))
  t.false(hasOwnIndex({ env: { PIP_EXTRA_INDEX_URL: 'file:///opt/own' } }))
})

test("an index is private if pip logs in to it, and a mirror or a proxy's password does not make it so", (t) => {
  const withLogin: Array<Record<string, string>> = [
    { PIP_INDEX_URL: 'https://anna:secret@pypi.example/simple' },
    { PIP_EXTRA_INDEX_URL: `${CU130} https://token@pypi.example/simple` },
    { PIP_FIND_LINKS: 'https://wheels.example/?signature=abc' },
    { PIP_CLIENT_CERT: '/etc/anna.pem' }
  ]
  const withoutLogin: Array<Record<string, string>> = [
    {},
    { PIP_INDEX_URL: 'https://mirror.example/@lab/simple', PIP_FIND_LINKS: '/srv/wheels' },
    { PIP_PROXY: 'http://anna:secret@proxy.example:3128' }
  ]
  for (const env of withLogin) t.true(hasIndexLogin({ env }), JSON.stringify(env))
  for (const env of withoutLogin) t.false(hasIndexLogin({ env }), JSON.stringify(env))
})
