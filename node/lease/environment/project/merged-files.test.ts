import test, { type ExecutionContext } from 'ava'
import { projectFolder } from './_project.ts'
import { mergeFiles } from './merged-files.ts'
import { readPipLines } from './pip-lines.ts'

const LAB = 'https://lab.example/simple'

async function merge(t: ExecutionContext, main: string, other: string) {
  const dir = projectFolder(t, { 'wheels/ant-1-py3-none-any.whl': '' })
  const read = async (text: string) => await readPipLines(text, dir, { extras: [], groups: [], uses: [] })
  return mergeFiles(await read(main), await read(other), 'other.txt')
}

test('a pin keeps its version and its extras, and takes the index of the other file', async (t) => {
  for (const line of [
    'ant',
    'ant>=1',
    'ant==2',
    `ant==2 --hash=sha256:${'a'.repeat(64)}`,
    'ant ; os_name == "posix"'
  ]) {
    const { packages, indexUses } = await merge(t, 'ant[x]==1', `-i ${LAB}\n${line}`)
    t.deepEqual(packages, [{ name: 'ant', line: 'ant[x]==1', indexes: { main: [LAB], extra: [] } }], line)
    t.like(indexUses, [{ url: LAB }])
  }
})

test('a pin chooses among the files that the other file links', async (t) => {
  const { packages } = await merge(t, 'ant==1', '-f wheels\nant')
  t.like(packages, [{ line: 'ant==1' }, { origin: { isLink: true } }])
})

test('one build of the pinned version takes the place of the pin', async (t) => {
  t.like((await merge(t, 'ant==1', 'ant==1+cpu')).packages, [{ line: 'ant==1+cpu' }])
})
