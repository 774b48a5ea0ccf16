import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { exampleNames, examplesFolder, loadExample } from './find.ts'
import { runExample, withOutput } from './run.ts'

function folder(t: ExecutionContext, files: Record<string, string>): string {
  const path = mkdtempSync(join(tmpdir(), 'swarm-examples-'))
  t.teardown(() => rmSync(path, { recursive: true }))
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(join(path, name, '..'), { recursive: true })
    writeFileSync(join(path, name), text)
  }
  return path
}

test('an unknown example is refused with the names of all examples, and a wrong definition is refused', async (t) => {
  const path = folder(t, { 'one/example.ts': 'export const example = { steps: [] }', 'two/README.md': '' })
  t.deepEqual(exampleNames(path), ['one'])
  await t.throwsAsync(loadExample('three', path), {
    code: 'ERR_EXAMPLE_UNKNOWN',
    message: /no example 'three'; there are: one$/
  })
  await t.throwsAsync(loadExample('two', path), {
    code: 'ERR_EXAMPLE_UNKNOWN',
    message: /its directory has no example\.ts/
  })
  await t.throwsAsync(loadExample('../one', path), { code: 'ERR_EXAMPLE_UNKNOWN' })
  await t.throwsAsync(loadExample('one', path), { code: 'ERR_EXAMPLE_SHAPE' })
})

test('every example can be loaded, says what it shows, and has different names for its steps', async (t) => {
  for (const name of exampleNames()) {
    const { example } = await loadExample(name, examplesFolder)
    t.true(example.about.length > 20 && !example.about.endsWith('.'), name)
    t.is(new Set(example.steps.map((step) => step.name)).size, example.steps.length, name)
    t.true(example.network.providers >= 1, name)
  }
})

test('`run` and `tune` write into the folder of the step, unless they have an --output', (t) => {
  t.deepEqual(withOutput(['run', '--nodes', '2', '--', 'x', '--output', 'y'], '/o'), [
    ...['run', '--output', '/o', '--nodes', '2', '--', 'x', '--output', 'y']
  ])
  t.deepEqual(withOutput(['run', '-o', 'here', '--', 'x'], '/o'), ['run', '-o', 'here', '--', 'x'])
  t.deepEqual(withOutput(['run', 'job.yaml'], '/o'), ['run', '--output', '/o', 'job.yaml'])
  t.deepEqual(withOutput(['tune', 'study.yaml'], '/o'), ['tune', '--output', '/o', 'study.yaml'])
  for (const args of [
    ['tune', 'show', 's-1'],
    ['job', 'list'],
    ['data', 'add', 'x']
  ])
    t.is(withOutput(args, '/o'), args)
})

test('an example that needs more memory than is free says so and starts nothing', async (t) => {
  const dir = folder(t, {})
  const { example } = await loadExample('train')
  const report = await runExample({
    name: 'train',
    example: { ...example, needsMib: 1e9 },
    folder: dir,
    dir: join(dir, 'run'),
    output: join(dir, 'output'),
    onEvent: () => {}
  })
  t.false(report.ok)
  t.regex(report.reason, /^this example needs 1000000000 MiB of free memory, but only \d+ MiB are free: /)
  t.deepEqual(readdirSync(dir), [])
})
