/** What a job gets of the local environment if the package index drops its connections. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { FieldFlags } from '../../../jobs/fields/parts.ts'
import { linesIn, projectFolder } from '../../../lease/environment/project/_project.ts'
import { indexFiles, venvFiles } from '../../../lease/environment/project/local/_environment.ts'
import { readExtras } from '../job/extras.ts'
import { type ProjectFields, withProject } from '../job/packages.ts'

const INSTALLED = [
  { name: 'pandas', version: '2.0' },
  { name: 'codec', version: '1.5' }
]
const PAGES = indexFiles('', ['pip-1-py3-none-any.whl', 'pandas-2.0-py3-none-any.whl', 'codec-1.5-py3-none-any.whl'])
const OPTIONAL_IMPORT = 'def load():\n    import pandas'

/** Returns the job's packages. The index aborts its first `aborts` answers for each page, halfway through. */
async function packagesOf(t: ExecutionContext, aborts: number, files: Record<string, string>, flags: FieldFlags = {}) {
  const requests = new Map<string, number>()
  const index = createServer(({ url = '' }, response) => {
    const earlier = requests.get(url) ?? 0
    requests.set(url, earlier + 1)
    response.writeHead(200, { 'content-type': 'text/html' })
    if (earlier < aborts) response.write('<html>', () => response.destroy())
    else response.end(PAGES[`${url}index.html`])
  })
  await once(index.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => void index.close())
  const root = projectFolder(t, { ...venvFiles('p/.venv', INSTALLED), 'p/main.py': 'import pandas', ...files })
  const { port } = index.address() as AddressInfo
  const env = { HOME: root, PIP_CONFIG_FILE: '/dev/null', PIP_INDEX_URL: `http://127.0.0.1:${port}/` }
  const job = { command: ['python', 'main.py'], ...readExtras(flags) }
  const { project } = await withProject<ProjectFields>(job, join(root, 'p'), false, env)
  return linesIn(project)
    .map((line) => line.replace(/ --hash.*/, ''))
    .sort()
}

const NEEDING: Array<{ title: string; files: Record<string, string>; flags?: FieldFlags; packages: string[] }> = [
  {
    title: 'the whole environment',
    files: {},
    flags: { requirements: 'local' },
    packages: ['codec==1.5', 'pandas==2.0']
  },
  { title: 'a project that declares nothing', files: {}, packages: ['pandas==2.0'] },
  { title: 'an undeclared import', files: { 'p/requirements.txt': 'codec' }, packages: ['codec', 'pandas==2.0'] }
]

for (const { title, files, flags, packages } of NEEDING)
  test(`${title}: one aborted answer loses no package, and an index that stays broken stops the job`, async (t) => {
    t.deepEqual(await packagesOf(t, 1, files, flags), packages)
    await t.throwsAsync(packagesOf(t, Infinity, files, flags), {
      message: /^the job needs .* of \.venv, but the package index 127\.0\.0\.1:\d+ cannot be read: .* again$/
    })
  })

test('a program that may run without the packages still does so without an index', async (t) => {
  t.deepEqual(await packagesOf(t, Infinity, { 'p/main.py': 'import helper', 'p/helper.py': OPTIONAL_IMPORT }), [])
  t.deepEqual(await packagesOf(t, Infinity, {}, { setup: 'pip install pandas' }), [])
})
