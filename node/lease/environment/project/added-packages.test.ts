import test, { type ExecutionContext } from 'ava'
import { projectFolder } from './_project.ts'
import { type Additions, withAdditions } from './added-packages.ts'
import { readPipLines } from './pip-lines.ts'

const OLD = 'python_version < "3.12"'

async function packagesOf(t: ExecutionContext, text: string, additions: Additions) {
  const dir = projectFolder(t, {})
  const project = await readPipLines(text, dir, { extras: [], groups: [], uses: [] })
  return (await withAdditions(project, dir, additions)).packages
}

test('another version keeps the extras and the index of the project’s line', async (t) => {
  t.like(await packagesOf(t, 'lab[a]<2', { added: ['lab==2'] }), [{ line: 'lab[a]==2' }])
  t.like(await packagesOf(t, 'lab[a]', { added: ['lab[b] @ https://lab.example/lab.zip'] }), [
    { origin: { extras: ['b', 'a'] } }
  ])
  t.like(await packagesOf(t, '-i https://lab.example\nlab', { added: ['lab==2'] }), [
    { indexes: { main: ['https://lab.example'] } }
  ])
})

test('an added package is installed where the project’s marker is false, from the project’s source', async (t) => {
  for (const additions of [
    { added: ['lab'] },
    { script: { name: 'a.py', path: 'a.py', dependencies: ['lab'], python: undefined, problem: undefined } }
  ]) {
    const lines = async (text: string) => (await packagesOf(t, text, additions)).map(({ line }) => line)
    t.deepEqual(await lines(`lab<2; ${OLD}`), [`lab<2; ${OLD}`, 'lab'])
    t.deepEqual(await lines(`-i https://lab.example\nlab<2; ${OLD}`), ['lab<2'])
    t.like(await packagesOf(t, `lab @ https://lab.example/lab.zip ; ${OLD}`, additions), [
      { origin: { marker: undefined } }
    ])
  }
})
