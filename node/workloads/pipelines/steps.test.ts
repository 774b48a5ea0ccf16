import { globSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import type { ExecutionContext } from 'ava'
import { ResultGoneError } from '../../files/data/errors.ts'
import type { JobSubmission } from '../../jobs/job.ts'
import { FakeNode } from '../base/_fake-node.ts'
import type { StepsSubmission, StepsView } from './setup.ts'
import { Steps, type StepsOptions } from './steps.ts'

const needs = { termMs: 1000, nodes: 1 }

/** `train.py < prepare` reads the result of `prepare`, and `tell, evaluate` comes after it. */
function stepOf(dir: string, text: string): StepsSubmission['steps'][number] {
  const [, name = '', program = '', reads, after] = /^(\w+)(?:: ([^<,]+?))?(?: < (\w+))?(?:, (\w+))?$/.exec(text) ?? []
  const data = reads === undefined ? [] : [{ name: 'input', path: `job:${reads}` }]
  const limit = name === 'limited' ? { maxCostMicro: 5_000_000 } : {}
  const result = name === 'away' ? 'provider' : undefined
  const volume = name === 'cached' ? { volume: ['models:/models'] } : {}
  const job = { needs, command: ['python', program || `${name}.py`], data, waitMs: 0, result, ...limit, ...volume }
  return { name, after: after === undefined ? [] : [after], job, dir, env: {} } as never
}

function setUp(t: ExecutionContext) {
  const top = mkdtempSync(join(tmpdir(), 'swarm-steps-'))
  const dir = join(top, 'program')
  const output = join(top, 'results')
  mkdirSync(dir)
  const node = new FakeNode(() => () => {})
  /** Submissions that are refused, by the name of their step. */
  const refused = new Map<string, Error>()
  const submit = async (job: JobSubmission) => {
    const error = refused.get(job.name)
    refused.delete(job.name)
    if (error !== undefined) throw error
    mkdirSync(job.output, { recursive: true })
    return await FakeNode.prototype.submit.call(node, job)
  }
  const more = {
    submit,
    events: async function* () {},
    findJob: async (job: string) => node.job(job) ?? { phase: 'ended' },
    findNamed: async (word: string) => (word === 'earlier' ? 'j-earlier' : undefined),
    result: async (job: string) => ({ log: join(node.job(job).output, 'log.txt'), providers: [] })
  }
  const open = (): Steps => {
    const made = new Steps({
      node: Object.assign(node, more) as unknown as StepsOptions['node'],
      maps: undefined as never,
      dataDir: join(top, 'data'),
      maxArchiveBytes: () => 1e6
    })
    t.teardown(async () => await made.close())
    return made
  }
  t.teardown(() => {
    node.close()
    rmSync(top, { recursive: true, force: true, maxRetries: 5 })
  })
  const stage = {
    node,
    refused,
    top,
    open,
    steps: open(),
    write: (name: string, text: string) => writeFileSync(join(dir, name), text),
    begin: async (...texts: string[]) =>
      await stage.steps.begin({ name: 'all', output, steps: texts.map((text) => stepOf(dir, text)) }),
    /** Resolves once all steps are in these phases, like `done running waiting`, and so many jobs were submitted. */
    async until(phases: string, jobs = 0): Promise<StepsView> {
      const { signal } = new AbortController()
      const textOf = ({ steps }: StepsView): string =>
        steps.map(({ phase, doing }) => (doing === '' && phase === 'running' ? 'starting' : phase)).join(' ')
      for (let view = await stage.steps.view('all'); ; view = await stage.steps.wait('all', view.version, signal)) {
        const isOpen = /ing/.test(phases)
        if (textOf(view) === phases && node.submitted.length >= jobs && isOpen === (view.state === 'running'))
          return view
        if (view.state !== 'running') throw new Error(`it has ended before: ${JSON.stringify(view)}`)
      }
    },
    end(name: string, cause = 'succeeded') {
      const { job = '' } = node.jobs().findLast((view) => view.name === name) ?? {}
      node.end(job, cause)
    },
    submitted: () => node.submitted.map(({ name }) => name).join(' ')
  }
  return stage
}

test('a step reads the result of the job before, and the same steps again repeat only what has changed or failed', async (t) => {
  const { node, begin, until, end, submitted, write } = setUp(t)
  write('prepare.py', 'one')
  await begin('prepare', 'train < prepare', 'tell, train', 'apart')
  await until('running waiting waiting running')
  end('prepare')
  end('apart')
  await until('done running waiting done')
  // The first two steps start at once, in any order.
  const path = `job:${node.jobs().find(({ name }) => name === 'prepare')?.job}`
  t.like(node.submitted[2], { name: 'train', result: 'here', data: [{ name: 'input', path }] })
  t.is(node.submitted.find(({ name }) => name === 'prepare')?.result, 'both')
  end('train', 'failed')
  const failed = await until('done failed skipped done')
  t.deepEqual([failed.state, failed.steps[2]?.reason], ['failed', 'train did not succeed'])
  await begin('prepare', 'train < prepare', 'tell, train', 'apart')
  await until('done running waiting done', 4)
  end('train')
  await until('done done running done')
  end('tell')
  t.is((await until('done done done done')).state, 'completed')
  t.regex(submitted(), /^(prepare apart|apart prepare) train train tell$/)
  await begin('prepare', 'train: other.py < prepare', 'tell, train', 'apart')
  await until('done running waiting done')
  t.regex(submitted(), /^(prepare apart|apart prepare) train train tell train$/)
})

test('a re-run holds a result on its provider again, until its reader succeeds or the pipeline is removed', async (t) => {
  const { steps, begin, until, end } = setUp(t)
  const expectHeld = async (isHeld: boolean): Promise<void> => void t.is(await steps.needsResult('j-1'), isHeld)
  await begin('away', 'train < away')
  await until('running waiting')
  end('away')
  await until('done running')
  await expectHeld(true)
  end('train')
  await until('done done')
  await expectHeld(false)
  await begin('away', 'train: other.py < away')
  await until('done running', 3)
  await expectHeld(true)
  end('train', 'failed')
  await until('done failed')
  await expectHeld(true)
  await steps.remove('all')
  await expectHeld(false)
})

test('an intermediate result that 0.8.0 left on its provider is reused, until it is a final one', async (t) => {
  const stage = setUp(t)
  const { top, begin, until, end } = stage
  await begin('prepare', 'train < prepare')
  await until('running waiting')
  end('prepare')
  await until('done running')
  end('train')
  await until('done done')
  await stage.steps.close()
  const file = join(top, 'data/steps/all/steps.json')
  writeFileSync(file, readFileSync(file, 'utf8').replace(/("isOnlyAtProvider": ?)false/, '$1true'))
  stage.steps = stage.open()
  await begin('prepare', 'train < prepare')
  await until('done done')
  t.is(stage.submitted(), 'prepare train')
  await begin('prepare')
  await until('running', 3)
})

test('a result that its provider did not keep counts as downloaded', async (t) => {
  const { node, top, steps, begin, until, end } = setUp(t)
  const folder = join(top, 'results', 'away')
  const result = async () => ({ log: join(folder, 'log.txt'), providers: [{ folder, missing: false, reason: '' }] })
  Object.assign(node, { result })
  await begin('away', 'train < away')
  await until('running waiting')
  end('away')
  await until('done running')
  t.false(await steps.needsResult('j-1'))
})

test('a pipeline warns of what a step does not get of the result that it reads', async (t) => {
  const { node, begin, until, end } = setUp(t)
  await begin('prepare', 'train < prepare')
  await until('running waiting')
  const submit = node.submit.bind(node)
  node.submit = async (job) => {
    const made = await submit(job)
    return Object.assign(made, { archive: { ...made.archive, leftOut: ['of the dataset input: val/bee/'] } })
  }
  end('prepare')
  t.deepEqual((await until('done running')).warnings, ['train: left out of the dataset input: val/bee/'])
})

test('steps in many layers, each of which needs both steps of the one before, begin as quickly as others', async (t) => {
  const { begin, until } = setUp(t)
  const layers = Array.from({ length: 30 }, (_, at) =>
    ['a', 'b'].map((name) => (at === 0 ? `${name}0` : `${name}${at} < a${at - 1}, b${at - 1}`))
  )
  await begin(...layers.flat())
  t.is((await until(`running running${' waiting'.repeat(58)}`)).steps.length, 60)
})

test('if a result is gone with its provider, the step before is repeated first', async (t) => {
  const { refused, begin, until, end, submitted } = setUp(t)
  refused.set('train', new ResultGoneError('input', 'j-1'))
  await begin('prepare', 'train < prepare')
  await until('running waiting')
  end('prepare')
  await until('running waiting', 2)
  end('prepare')
  await until('done running', 3)
  end('train', 'provider-lost')
  await until('done running', 4)
  end('train')
  await until('done done')
  t.is(submitted(), 'prepare prepare train train')
})

test('a step with a cost limit is not paid for again when its result is gone', async (t) => {
  const { refused, begin, until, end, submitted } = setUp(t)
  refused.set('train', new ResultGoneError('input', 'j-1'))
  await begin('limited', 'train < limited')
  await until('running waiting')
  end('limited')
  t.regex((await until('done failed')).steps[1]?.reason ?? '', /maxCost/)
  t.is(submitted(), 'limited')
})

test('steps go on with their jobs after a restart of the node, and stop with them', async (t) => {
  const stage = setUp(t)
  const { node, begin, until, end, submitted } = stage
  await begin('one', 'two, one')
  await until('running waiting')
  node.leave()
  await stage.steps.close()
  end('one')
  node.start()
  stage.steps = stage.open()
  await stage.steps.open()
  await until('done running')
  t.is(submitted(), 'one two')
  const { state, steps } = await stage.steps.stop('all')
  t.deepEqual([state, ...steps.map(({ phase }) => phase)], ['stopped', 'done', 'stopped'])
  t.deepEqual(node.running, [])
})

test('a circle, an unknown name and a name that is there twice are named before anything runs', async (t) => {
  const { node, begin } = setUp(t)
  const refuses = async (message: RegExp, ...steps: string[]): Promise<void> =>
    void (await t.throwsAsync(begin(...steps), { code: 'ERR_STEPS_ORDER', message }))
  await refuses(/dependency cycle: a → b → a/, 'a < b', 'b, a')
  await refuses(/a depends on itself/, 'a, a')
  await refuses(/b needs prepar, .* the steps are a, b/, 'a', 'b < prepar')
  await refuses(/two steps are named a/, 'a', 'a')
  t.deepEqual(node.submitted, [])
  await begin('a < earlier')
})

test('a changed Python file repeats only steps whose program starts or imports it, and any other file all of them', async (t) => {
  const { begin, until, end, submitted, write } = setUp(t)
  write('a.py', 'print(1)')
  write('b.py', 'import common')
  write('common.py', '')
  const again = async (expected: string): Promise<string[]> => {
    const before = submitted().length
    await begin('a', 'b')
    await until(['a', 'b'].map((name) => (expected.includes(name) ? 'running' : 'done')).join(' '))
    t.is(submitted().slice(before).trim().split(' ').sort().join(' '), expected)
    for (const name of expected.split(' ')) end(name)
    return (await until('done done')).warnings ?? []
  }
  await again('a b')
  write('common.py', 'x = 1')
  t.regex((await again('b')).join(), /^step a is not repeated .*: common\.py\. .* swarm pipeline remove all$/)
  write('a.py', 'print(2)')
  t.deepEqual(await again('a'), [])
  write('settings.json', '{}')
  await again('a b')
})

test('a step that changes while it runs gets its own folder again, and what was there is moved aside', async (t) => {
  const { top, node, begin, until, write } = setUp(t)
  await begin('train')
  await until('running')
  const folder = join(top, 'results', 'train')
  mkdirSync(join(folder, 'amber'))
  for (const name of ['log.txt', 'amber/model', 'notes.txt']) writeFileSync(join(folder, name), '')
  write('train.py', 'changed')
  await begin('train')
  const { warnings } = await until('running', 2)
  t.deepEqual([node.submitted[1]?.output, readdirSync(folder), node.running], [folder, ['notes.txt'], ['j-2']])
  t.deepEqual(readdirSync(join(top, 'results', 'earlier-1', 'train')).sort(), ['amber', 'log.txt'])
  t.regex(warnings?.join() ?? '', /were moved to .+earlier-1/)
})

test('the retry of a step whose provider left keeps what the step had saved', async (t) => {
  const { top, node, begin, until, end } = setUp(t)
  await begin('train')
  await until('running')
  const log = join(top, 'results/train/log.txt')
  const folder = join(top, 'results/train/amber')
  mkdirSync(folder)
  for (const file of [log, join(folder, 'checkpoint')]) writeFileSync(file, '')
  Object.assign(node, { result: async () => ({ log, providers: [{ folder, reason: '' }] }) })
  end('train', 'withdrawn')
  await until('running', 2)
  t.deepEqual(globSync('**/checkpoint', { cwd: top }), ['results/earlier-1/train/amber/checkpoint'])
})

test('a repeated step keeps its last result until it has a new one', async (t) => {
  const { top, node, begin, until, end, write } = setUp(t)
  const folder = join(top, 'results/train/amber')
  Object.assign(node, {
    result: async () => ({ log: join(folder, '../log.txt'), providers: [{ folder, reason: '' }] })
  })
  const models = (): string[][] =>
    globSync('results/**/model', { cwd: top })
      .sort()
      .map((file) => [file, readFileSync(join(top, file), 'utf8')])
  let jobs = 0
  const run = async (model: string, phase: 'done' | 'failed'): Promise<string> => {
    write('train.py', model)
    await begin('train')
    await until('running', ++jobs)
    mkdirSync(folder)
    writeFileSync(join(folder, 'model'), model)
    end('train', phase === 'done' ? 'succeeded' : 'failed')
    return (await until(phase)).warnings?.join() ?? ''
  }
  await run('first', 'done')
  for (const model of ['broken', 'still broken']) {
    t.regex(await run(model, 'failed'), /the last result of train is kept in .*earlier-of-train/)
    t.deepEqual(models(), [
      ['results/earlier-of-train/train/amber/model', 'first'],
      ['results/train/amber/model', model]
    ])
  }
  t.is(await run('second', 'done'), '')
  t.deepEqual([models(), readdirSync(join(top, 'results'))], [[['results/train/amber/model', 'second']], ['train']])
})

test('the retry of a step that left only a log keeps it without a warning', async (t) => {
  const { top, begin, until, end } = setUp(t)
  await begin('train')
  await until('running')
  writeFileSync(join(top, 'results/train/log.txt'), '')
  end('train', 'withdrawn')
  const { warnings = [] } = await until('running', 2)
  t.deepEqual([warnings, readdirSync(join(top, 'results/earlier-1/train'))], [[], ['log.txt']])
})

test('a later step gets the dataset and the earlier job of the submission', async (t) => {
  const { node, steps, top, until, end } = setUp(t)
  let content = 'first'
  Object.assign(node.data, { pinFiles: async () => content })
  const train = stepOf('', 'train, prepare')
  train.after.push('earlier')
  train.job.data = [{ name: 'corpus' }]
  await steps.begin({ name: 'all', output: join(top, 'results'), steps: [stepOf('', 'prepare'), train] })
  await until('running waiting')
  content = 'second'
  end('prepare')
  await until('done running')
  t.like(node.submitted[1], { data: [{ name: 'corpus', listing: 'first' }], after: ['j-earlier'] })
})

test('a step may not be pinned to a directory where the job before it has yet to write', async (t) => {
  const { node, steps, top } = setUp(t)
  node.views.set('j-earlier', { name: 'earlier', phase: 'running', output: join(top, 'data-set', 'new') } as never)
  const train = stepOf('', 'train, prepare')
  train.job.data = [{ name: 'rows', path: join(top, 'data-set') }]
  await t.throwsAsync(
    steps.begin({ name: 'all', output: join(top, 'results'), steps: [stepOf('', 'prepare, earlier'), train] }),
    {
      message: /where the job earlier has yet to write its results: use job:earlier/
    }
  )
})

test('steps whose state cannot be saved say why, and go on once it can', async (t) => {
  const { top, steps, begin, until, end } = setUp(t)
  await begin('prepare', 'train, prepare')
  let view = await until('running waiting')
  const [file = ''] = globSync(join(top, 'data', '**', 'steps.json'))
  // Nothing can take the place of a folder.
  rmSync(file)
  mkdirSync(file)
  end('prepare')
  while (view.note === undefined) view = await steps.wait('all', view.version, new AbortController().signal)
  t.regex(view.note, /EISDIR/)
  rmSync(file, { recursive: true })
  t.is((await until('done running')).note, undefined)
})

test('a step that this node stopped at a limit fails, and is not paid for again', async (t) => {
  const { begin, until, end, submitted } = setUp(t)
  await begin('train')
  await until('running')
  end('train', 'unpaid')
  t.regex((await until('failed')).steps[0]?.reason ?? '', /^unpaid/)
  t.is(submitted(), 'train')
})

test('another price limit in a currency keeps the steps that are done, and binds the running one', async (t) => {
  const { node, top, steps, until, end, submitted } = setUp(t)
  const begin = async (maxPriceMicroPerGpuHour: number): Promise<void> => {
    const all = ['one', 'two, one'].map((text) => stepOf(join(top, 'program'), text))
    for (const { job } of all) Object.assign(job, { needs: { ...needs, maxPriceMicroPerGpuHour, limitUnit: 'USD' } })
    await steps.begin({ name: 'all', output: join(top, 'results'), steps: all })
  }
  await begin(500_000)
  await until('running waiting')
  end('one')
  await until('done running')
  await begin(300_000)
  await until('done running', 3)
  t.is(submitted(), 'one two two')
  t.is(node.submitted[2]?.needs.maxPriceMicroPerGpuHour, 300_000)
})

test('each step gets the prices of the submission, from providers that may see what it reads', async (t) => {
  const stage = setUp(t)
  const { node } = stage
  const asked = new Map<string, unknown>()
  const prices = [{ currency: 'USD', lowestMicro: 1, highestMicro: 2 }]
  const restrictions: Record<string, object> = {
    'private.py': { audience: ['mine'], inheritedAudience: ['mine'] },
    'home.py': { audience: ['mine'] }
  }
  Object.assign(node, {
    datasetRules: {
      ...node.datasetRules,
      check: async ({ command }: JobSubmission) => ({ restrictedBy: [], ...restrictions[command[1]!] })
    },
    async quote({ command }: JobSubmission, audience: unknown) {
      asked.set(command[1]!, audience)
      return prices
    }
  })
  await stage.begin('last < reader', 'reader < private', 'private', 'home, private', 'other < home')
  await stage.until('waiting waiting running waiting waiting', 1)
  t.like(node.submitted, [{ prices }])
  t.deepEqual(Object.fromEntries(asked), {
    'private.py': ['mine'],
    'reader.py': ['mine'],
    'last.py': ['mine'],
    'home.py': ['mine'],
    'other.py': undefined
  })

  Object.assign(node, { quote: async () => [] })
  await stage.begin('private: edited.py')
  await stage.until('running', 2)
  t.like(node.submitted[1], { prices }, 'the ceiling stays if no provider answers')
})

test('a step with a named volume is kept while its pipeline is unfinished, and runs again afterwards', async (t) => {
  const { begin, until, end } = setUp(t)
  const steps = ['apart', 'cached', 'tell, cached']
  await begin(...steps)
  await until('running running waiting')
  end('apart')
  end('cached')
  await until('done done running')
  end('tell', 'failed')
  await until('done done failed')
  await begin(...steps)
  await until('done done running', 4)
  end('tell')
  await until('done done done')
  await begin(...steps)
  t.is((await until('done running waiting', 5)).state, 'running')
})

test('a finished pipeline runs again once a model that it loaded has a new commit', async (t) => {
  const { begin, until, end, top, submitted } = setUp(t)
  const pins = join(top, 'data/steps/all/hub-pins.json')
  await begin('train')
  await until('running')
  end('train')
  await until('done')
  writeFileSync(pins, JSON.stringify({ 'a/b@main': 'c0'.repeat(20) }))
  await begin('train')
  await until('done')
  writeFileSync(pins, JSON.stringify({ 'a/b@main': 'old' }))
  await begin('train')
  await until('running', 2)
  t.deepEqual([submitted(), globSync(pins)], ['train train', []])
})
