import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import type { ExecutionContext } from 'ava'
import { CHANGES_NOTE } from '../../lease/environment/layer-names.ts'
import { setUp as setUpMaps } from '../maps/_maps.ts'
import type { StepsView } from './setup.ts'
import { Steps, type StepsOptions } from './steps.ts'

const needs = { termMs: 86_400_000, nodes: 1, maxPriceMicroPerGpuHour: 0 }

/** Steps whose maps run the real worker on this machine. */
function setUp(t: ExecutionContext) {
  const stage = setUpMaps(t)
  const { node, dir } = stage
  const output = join(dir, '..', 'steps')
  const more = {
    events: async function* () {},
    logs: (job: string) => (job === 'j-1' ? [{ bytes: Buffer.from(`${CHANGES_NOTE}six 2 instead of 1\n`) }] : []),
    // A job has a folder for each provider.
    result: async (job: string) => ({
      log: join(node.job(job).output, 'log.txt'),
      providers: [{ folder: join(node.job(job).output, 'amber'), reason: '' }]
    })
  }
  const open = (): Steps => {
    const made = new Steps({
      node: Object.assign(node, more) as unknown as StepsOptions['node'],
      maps: stage.maps,
      dataDir: join(dir, '..', 'data'),
      maxArchiveBytes: () => 1e7
    })
    t.teardown(async () => await made.close())
    return made
  }
  const all = {
    stage,
    node,
    output,
    steps: open(),
    begin: async (
      steps: Record<string, { run: string; map?: string[]; reads?: string; image?: string }>,
      into = output
    ) =>
      await all.steps.begin({
        name: 'all',
        output: into,
        steps: Object.entries(steps).map(([name, { run, map, reads, image }]) => {
          const data = reads === undefined ? [] : [{ name: 'input', path: `job:${reads}` }]
          const job = { needs, command: ['sh', '-c', run, '_', '{}'], data, image, waitMs: 0 } as never
          return { name, after: [], job, dir, env: {}, ...(map && { map: { inputs: map, from: dir } }) }
        })
      }),
    async until(phases: string): Promise<StepsView> {
      const { signal } = new AbortController()
      const textOf = ({ steps }: StepsView): string =>
        steps.map(({ phase, doing }) => (phase === 'running' && doing === '' ? 'starting' : phase)).join(' ')
      for (let view = await all.steps.view('all'); ; view = await all.steps.wait('all', view.version, signal)) {
        if (textOf(view) === phases && (view.state === 'running') === /ing/.test(phases)) return view
        if (view.state !== 'running') throw new Error(`it has ended before: ${JSON.stringify(view)}`)
      }
    },
    async reopen() {
      await Promise.all([all.steps.close(), stage.maps.close()])
      stage.maps = stage.open()
      all.steps = open()
      await Promise.all([stage.maps.open(), all.steps.open()])
    }
  }
  return all
}

test('a map does a piece for each file of the step before, its results are data of the next, and again nothing is done', async (t) => {
  const { node, output, begin, until } = setUp(t)
  const steps = {
    split: { run: 'true' },
    count: { run: 'echo $1 $(cat $1)', map: ['job:split/*'] },
    sum: { run: 'true', reads: 'count' }
  }
  await begin(steps)
  await until('running waiting waiting')
  t.is(node.submitted[0]?.result, 'both')
  mkdirSync(join(output, 'split', 'amber'), { recursive: true })
  for (const name of ['a.txt', 'credentials.json']) writeFileSync(join(output, 'split', 'amber', name), `in ${name[0]}`)
  node.end('j-1', 'succeeded')
  t.deepEqual((await until('done done running')).warnings, [
    'split: packages differ from those of the project: six 2 instead of 1'
  ])
  t.is(readFileSync(join(output, 'count', 'results.txt'), 'utf8'), 'a.txt in a\ncredentials.json in c\n')
  const last = node.submitted.at(-1)
  t.deepEqual([last?.name, last?.data], ['sum', [{ name: 'input', path: join(output, 'count'), isResult: true }]])
  mkdirSync(last?.output ?? '')
  node.end(`j-${node.submitted.length}`, 'succeeded')
  t.deepEqual((await until('done done done')).steps[1]?.pieces, { pieces: 2, done: 2, failed: 0 })
  const before = node.submitted.length
  await begin(steps)
  await until('done done done')
  t.is(node.submitted.length, before)
})

test('a map goes on after a restart, fails with its pieces, does only these again, and is stopped with the steps', async (t) => {
  const all = setUp(t)
  const { stage, output, begin, until, reopen } = all
  const flag = join(stage.dir, '..', 'flag')
  const steps = {
    words: { run: `until [ -e ${flag} ]; do sleep 0.02; done; echo $1; grep -q $1 ${flag}`, map: ['x', 'y'] }
  }
  await begin(steps)
  await until('running')
  await reopen()
  await until('running')
  writeFileSync(flag, 'x')
  const { steps: failed } = await until('failed')
  t.regex(failed[0]?.reason ?? '', /^1 of 2 pieces failed, the first of them y: /)
  writeFileSync(flag, 'x y')
  await begin(steps)
  await until('done')
  t.is(readFileSync(join(output, 'words', 'results.txt'), 'utf8'), 'x\ny\n')
  await begin({ words: { ...steps.words, map: ['x', 'y', 'z'], run: 'sleep 60' } })
  await until('running')
  await all.steps.stop('all')
  t.is((await stage.maps.view('all-words')).state, 'stopped')
  t.deepEqual(stage.node.running, [])
})

test('inputs that a map cannot have are named before anything runs', async (t) => {
  const { node, begin } = setUp(t)
  const refuses = async (message: RegExp, ...map: string[]): Promise<void> =>
    void (await t.throwsAsync(begin({ a: { run: 'true' }, b: { run: 'true', map } }), { message }))
  await refuses(/needs a file pattern, like job:a\/\*\.txt/, 'job:a')
  await refuses(/inputs from several sources/, 'job:a/*', '1..3')
  await refuses(/reads files from c, which is not a step/, 'job:c/*')
  await refuses(/no file matches 'texts\/\*'/, 'texts/*')
  t.deepEqual(node.submitted, [])
})

test('a map takes no results of steps for inputs if they lie in the same folder', async (t) => {
  const { stage, begin, until } = setUp(t)
  stage.write({ 'files/a.txt': '' })
  for (const word of ['first', 'second']) {
    await begin({ names: { run: `echo ${word} $1`, map: ['**/*.txt'] } }, stage.dir)
    await until('done')
    t.is(readFileSync(join(stage.dir, 'names', 'results.txt'), 'utf8'), `${word} files/a.txt\n`)
  }
})

test('the warnings about the result of a step are repeated if it is reused', async (t) => {
  const { node, output, begin, until } = setUp(t)
  const steps = { first: { run: 'true' }, each: { run: 'echo $1', map: ['a'], reads: 'first' } }
  await begin(steps)
  await until('running waiting')
  mkdirSync(join(output, 'first', 'amber'), { recursive: true })
  node.end('j-1', 'succeeded')
  const { warnings } = await until('done done')
  t.regex(String(warnings), /six 2 instead of 1/)
  const jobs = node.submitted.length
  await begin(steps)
  t.deepEqual((await until('done done')).warnings, warnings)
  t.is(node.submitted.length, jobs)
})

test("a map step keeps its image's variant only if it has results", async (t) => {
  const { node, begin, until } = setUp(t)
  let fitting = ''
  const pinImage = async (image: string, _job: object, earlier = '') =>
    image === 'python' ? earlier || fitting : image
  Object.assign(node, { pinImage })
  const variantOf = async (variant: string, run: string, phase: string) => {
    fitting = variant
    await begin({ count: { run, map: ['1..1'], image: 'python' } })
    await until(phase)
    return node.submitted.at(-1)?.image
  }
  t.is(await variantOf('amd64', 'false', 'failed'), 'amd64')
  t.is(await variantOf('arm64', 'echo one', 'done'), 'arm64')
  t.is(await variantOf('amd64', 'echo two', 'done'), 'arm64')
})
