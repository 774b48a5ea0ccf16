import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { loadConfig } from '../../../core/config/index.ts'
import { processOutput } from '../../terminal/output.ts'
import { askBeforeStart } from './questions.ts'

/** Starts a node again and again, with answers of its owner. An undefined answer stands for none. */
function setUp(t: ExecutionContext, passesTrial = false) {
  const dataDir = mkdtempSync(join(tmpdir(), 'swarm-questions-'))
  t.teardown(() => rmSync(dataDir, { recursive: true }))
  const err = { ...processOutput(false).err, line: () => {} }
  const load = (flags: object = {}) => loadConfig({ dataDir, ...flags }, { HOME: dataDir })
  const start = async (answers: Array<string | undefined>, flags: object = {}, canOffer = true) => {
    const asked: string[] = []
    const ask = async <T>(_err: unknown, question: string, words: Readonly<Record<string, T>>, fallback: T) => {
      asked.push(question)
      const word = answers.shift()
      return word === undefined ? undefined : (words[word] ?? fallback)
    }
    const tryConfined = async () => (passesTrial ? undefined : 'no ID-mapped mounts')
    const isAnswered = await askBeforeStart(err, load(flags), { ask, canOffer, tryConfined })
    return { asked: asked.length, isAnswered }
  }
  return { dataDir, load, start }
}

test('both answers are kept, and nobody is asked again', async (t) => {
  const { load, start } = setUp(t)
  t.deepEqual(await start(['3', 'y']), { asked: 2, isAnswered: true })
  t.like(load().config, { allow: ['*'], network: 'open' })
  t.deepEqual(await start([]), { asked: 0, isAnswered: false })
})

test('a no is an answer too', async (t) => {
  const { load, start } = setUp(t)
  await start(['me', 'n'])
  t.like(load().config, { allow: ['me'], network: 'swarm' })
  t.is((await start([])).asked, 0)
})

test('without an answer everything stays as it was, and the questions come again if the node did not start', async (t) => {
  const { load, start } = setUp(t)
  t.deepEqual(await start([undefined]), { asked: 1, isAnswered: false })
  t.like(load().sources, { allow: 'default', network: 'default' })
  t.is((await start(['2', undefined])).asked, 2)
  t.like(load().sources, { allow: 'file', network: 'default' })
  t.deepEqual(load().config.allow, [], 'friends')
})

test('only what is not known is asked', async (t) => {
  const { dataDir, start } = setUp(t)
  t.is((await start([undefined], { allow: '*' })).asked, 1)
  t.is((await start([undefined], { offer: false })).asked, 1)
  t.is((await start([undefined], { allow: '*', network: 'lab' })).asked, 0)
  const bootstrap = '/dnsaddr/example.org'
  t.is((await start([undefined], { allow: '*', bootstrap })).asked, 0)
  t.is((await start([undefined], {}, false)).asked, 1, 'a machine that cannot run jobs')
  mkdirSync(join(dataDir, 'peers'))
  t.is((await start([])).asked, 0, 'a node that has run before goes on as it did')
})

test('after a trial has passed, Enter confines a new provider, and a no or silence keeps the default', async (t) => {
  for (const [word, confine] of [
    ['', true],
    ['n', undefined],
    [undefined, undefined]
  ] as const) {
    const { load, start } = setUp(t, true)
    t.is((await start(['2', 'n', word])).asked, 3)
    t.is(load().config.confine, confine)
  }
})

test('confinement is not offered to scripts, to requesters, or if it is set', async (t) => {
  t.is((await setUp(t, true).start([], { allow: '*', network: 'lab' })).asked, 0)
  t.is((await setUp(t, true).start(['n'], { offer: false })).asked, 1)
  t.is((await setUp(t, true).start(['2', 'n'], { confine: true })).asked, 2)
})
