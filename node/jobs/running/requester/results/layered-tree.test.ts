import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { continuedJobs } from '../continuation.ts'
import { LayeredTree } from './layered-tree.ts'

function setUp(t: ExecutionContext, upload: Record<string, string>) {
  const root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'swarm-layers-')))
  t.teardown(() => fs.rmSync(root, { recursive: true }))
  const write = (name: string, text: string): string => {
    fs.mkdirSync(dirname(join(root, name)), { recursive: true })
    fs.writeFileSync(join(root, name), text)
    return join(root, name)
  }
  for (const [name, text] of Object.entries(upload)) write(`upload/${name}`, text)
  const tree = new LayeredTree(join(root, 'upload'), join(root, 'large'))
  return { root, tree, write, read: (name: string) => fs.readFileSync(join(root, name), 'utf8') }
}

test("the rows of overlapping jobs follow the snapshot's, and no result is changed", async (t) => {
  const { tree, write, read } = setUp(t, { rows: 'head\nmine\n', other: 'rewritten since\n' })
  await tree.add('rows', write('a/rows', 'head\nok\n'), 5)
  await tree.add('rows', write('b/rows', 'head\nok\n'), 5)
  await tree.add('other', write('a/other', 'head\nok\n'), 5)
  t.is(read('upload/rows'), 'head\nmine\nok\nok\n')
  t.is(read('upload/other'), 'head\nok\n')
  t.deepEqual([read('a/rows'), read('b/rows')], ['head\nok\n', 'head\nok\n'])
})

test('rows that an apply has put into an included file meanwhile are not repeated', async (t) => {
  const { tree, write, read } = setUp(t, { a: '' })
  tree.include('rows', write('project/rows', 'head\nmine\nok\n'), 10)
  await tree.add('rows', write('a/rows', 'head\nok\n'), 5)
  t.is(read('upload/rows'), 'head\nmine\nok\n')
  t.true(tree.hasChanged('rows'))
})

test('a large file goes into the dataset, and leaves it when a later job removes its directory', async (t) => {
  const { root, tree, write } = setUp(t, { 'out/model': 'old' })
  fs.truncateSync(write('a/model', ''), 9 << 20)
  await tree.add('out/model', join(root, 'a/model'))
  t.deepEqual([tree.hasLargeFiles(), tree.uploadEntries().map(({ path }) => path)], [true, ['out']])
  tree.remove('out')
  t.deepEqual([tree.hasLargeFiles(), tree.uploadEntries()], [false, []])
})

test('nothing is written or deleted through a link of the upload', async (t) => {
  const { root, tree, write, read } = setUp(t, { a: '' })
  write('elsewhere/file', 'safe')
  fs.symlinkSync('../elsewhere', join(root, 'upload/link'))
  tree.remove('link/file')
  await tree.add('link/file', write('a/file', 'new'))
  t.deepEqual([read('elsewhere/file'), read('upload/link/file')], ['safe', 'new'])
})

test('the rows of two chains all arrive, although neither has seen those of the other', async (t) => {
  const { tree, write, read } = setUp(t, { rows: 'head\n' })
  for (const [name, sentBytes] of Object.entries({ 'a\n': 5, 'b\n': 5, 'a\nA\n': 7, 'b\nB\n': 7 }))
    await tree.add('rows', write(name, `head\n${name}`), sentBytes)
  t.is(read('upload/rows'), 'head\na\nb\nA\nB\n')
})

test('a job continues those that it waits for, also through one whose result stays apart', async (t) => {
  const places = { project: '/p', workingDir: '/p', isInPlace: true }
  const jobs = ['train', 'beside'].map((job) => ({ ...places, job, ...(job === 'beside' && { refusal: 'not these' }) }))
  const afterOf = async (job: string) => (job === 'apart' ? ['train'] : [])
  t.deepEqual(await continuedJobs(jobs, ['apart'], afterOf), jobs.slice(0, 1))
  await t.throwsAsync(continuedJobs(jobs, ['beside'], afterOf), { message: 'not these' })
})
