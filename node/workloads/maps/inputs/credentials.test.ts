import { join } from 'node:path'
import test from 'ava'
import { scratch, writeSet } from '../../../files/data/_sets.ts'
import { filesOf, findSources, leftOutOfInputs } from './sources.ts'

test('a pattern matches no credential file unless it names it, and that is reported', async (t) => {
  const files = { 'in/a.json': '{}', 'in/credentials.json': '{}', '.aws/credentials': 'x', 'work/a.py': '' }
  const dir = await writeSet(await scratch(t), files)
  const from = join(dir, 'work')
  const found = async (word: string): Promise<string[]> =>
    filesOf(await findSources([word], { from })).map((path) => path.slice(dir.length + 1))
  t.deepEqual(await found('../in/*.json'), ['in/a.json'])
  t.regex(
    (await leftOutOfInputs(['../in/*.json'], { from })).join(),
    /^\.\.\/in\/credentials\.json: it may contain secrets/
  )
  t.deepEqual(await found('../in/credentials.json'), ['in/credentials.json'])
  t.deepEqual(await found(`${dir}/.aws/*`), ['.aws/credentials'])
  await t.throwsAsync(found('../in/c*'), { message: /is excluded/ })
  await writeSet(from, {
    '.swarmignore': /!\S+/.exec((await leftOutOfInputs(['../in/*'], { from })).join())?.[0] ?? ''
  })
  t.deepEqual(await found('../in/*'), ['in/a.json', 'in/credentials.json'])
})

test('a pattern matches all of an earlier step, and a file that this has not written is no word', async (t) => {
  const from = await writeSet(await scratch(t), { 'a.json': '{}', 'credentials.json': '{}' })
  t.is(filesOf(await findSources(['*.json'], { from, isResult: true })).length, 2)
  await t.throwsAsync(findSources(['parts'], { from, isResult: true }), { message: /there is no file/ })
})

test('wildcards do not lead into results, and that is reported', async (t) => {
  const files = { 'a.txt': '', 'out/files/b.txt': '', 'outer/c.txt': '', 'swarm-results/wc/results.txt': '' }
  const from = await writeSet(await scratch(t), files)
  const place = { from, results: [join(from, 'out')] }
  const found = async (word: string): Promise<string[]> =>
    filesOf(await findSources([word], place)).map((path) => path.slice(from.length + 1))
  t.deepEqual(await found('**/*.txt'), ['a.txt', 'outer/c.txt'])
  t.regex((await leftOutOfInputs(['**/*.txt'], place)).join('\n'), /^out of the inputs .*\nswarm-results of the inputs/)
  t.deepEqual(await found('out/**/*.txt'), ['out/files/b.txt'])
  t.deepEqual(await found(`${from}/swarm-results/*/*`), ['swarm-results/wc/results.txt'])
})
