/** Models that do not chat, by their names alone: one speaks, and another one writes down what it hears. */
import type { ChildProcess } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { ENGINE_SCRIPTS_DIR } from '../../node/app/engines/engine.ts'
import { hubUnavailableReason } from '../../node/files/models/_public-hub.ts'
import { DOWNLOAD_MS, downloadModel, downloadWheels } from '../../node/lease/environment/_downloads.ts'
import { keptEnvironments } from '../../node/lease/environment/_kept.ts'
import { HUB_ENV, startHubs } from './_hubs.ts'
import { TIMEOUT_MS } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { command } from './command.ts'
import { inNamespace } from './process.ts'

const WEIGHTS = /\.(json|txt|safetensors)$/
const MODELS = [
  ['rhasspy/piper-voices', /en_US-ljspeech-medium/],
  ['openai/whisper-tiny', WEIGHTS],
  ['sentence-transformers/all-MiniLM-L6-v2', /^[^/]+\.(json|txt|safetensors)$|^1_Pooling\//]
] as const
const away = NEEDS.includes(':') ? '' : await hubUnavailableReason(MODELS[0][0])
const withHub = away === '' ? it : test.skip
const SENTENCE = 'The quick brown fox jumps over the lazy dog.'

let folder = ''
let models: string[] = []
let stage: Stage
let hubs: ChildProcess[] = []
test.before(async (t) => {
  if (NEEDS.includes(':') || away !== '') return
  t.timeout(DOWNLOAD_MS)
  const wheels = await downloadWheels(...['speech', 'transcription', 'texts'].map(requirementsOf))
  models = await Promise.all(MODELS.map(async ([model, paths]) => await downloadModel(model, paths)))
  folder = mkdtempSync(join(tmpdir(), 'swarm-kinds-test-'))
  const packages = await keptEnvironments('model-kinds', wheels)
  const env = (): Record<string, string> => ({ ...packages, ...HUB_ENV })
  stage = await Stage.up({ providers: 1, requesters: 1, seed: 67, memoryMib: 7000, env })
  hubs = await startHubs(stage.testnet, ...models)
})
test.after.always(async () => {
  for (const hub of hubs) hub.kill()
  await (stage as Stage | undefined)?.down()
  if (folder !== '') rmSync(folder, { recursive: true, force: true })
})

function requirementsOf(server: string): string {
  return readFileSync(join(ENGINE_SCRIPTS_DIR, 'model_servers', `${server}.txt`), 'utf8')
}

/** The packages of the server for texts. The provider has them in a folder, and so refuses jobs that name PyTorch's index. */
function withoutIndex(): string {
  const file = join(folder, 'texts.txt')
  writeFileSync(file, requirementsOf('texts').replace(/^--extra-index-url.*$/m, ''))
  return file
}

/** Serves a model for one question, which is given as arguments of curl. @returns the answer */
async function ask(t: ExecutionContext, model: string, path: string, ...question: string[]): Promise<string> {
  const { requester } = stage
  const startedAt = performance.now()
  const flags = model === models[2] ? ['--requirements', withoutIndex()] : []
  // Installing torch on a busy machine can outlast the deadline of `stage.swarm`.
  const serving = stage.start(requester, ['serve', `hf:owner/${basename(model)}`, '--json', ...flags])
  const { code, stdout, stderr } = await serving.ended
  t.is(code, 0, stderr)
  t.log(`${basename(model)} is ready after ${((performance.now() - startedAt) / 1000).toFixed(1)} s`)
  const { address, key } = JSON.parse(stdout) as { address: string; key: string }
  const curl = ['curl', '--silent', '--fail-with-body', '-H', `authorization: Bearer ${key}`, ...question]
  const [file = '', ...args] = inNamespace(requester.namespace, [...curl, `${address}${path}`])
  const answer = await command(file, args)
  // The next model needs the room on the provider.
  t.is((await stage.swarm(requester, 'serve', 'stop', basename(model))).code, 0)
  return answer
}

withHub(`${NEEDS}${away} models speak, hear and compare texts, each served by its name alone`, async (t) => {
  t.timeout(5 * TIMEOUT_MS)
  const [voice = '', whisper = '', texts = ''] = models
  const json = (body: object): string[] => ['-H', 'content-type: application/json', '-d', JSON.stringify(body)]
  const spoken = join(folder, 'spoken.mp3')
  const speechRequest = json({ model: basename(voice), input: SENTENCE, voice: 'alloy' })
  await ask(t, voice, '/audio/speech', ...speechRequest, '-o', spoken)
  const form = ['-F', `model=${basename(whisper)}`, '-F', `file=@${spoken}`]
  const { text } = JSON.parse(await ask(t, whisper, '/audio/transcriptions', ...form)) as { text: string }
  // The voice adds random noise, so Whisper mishears a word or two in about one of ten runs.
  const heard = SENTENCE.match(/\w+/g)?.filter((word) => text.includes(word)) ?? []
  t.true(heard.length >= 5, text)

  const input = ['a cat sleeps', 'a kitten naps', 'shares fell today']
  const answer = JSON.parse(await ask(t, texts, '/embeddings', ...json({ model: basename(texts), input })))
  const [cat = [], kitten = [], shares = []] = answer.data.map(({ embedding }: { embedding: number[] }) => embedding)
  const likeness = (a: number[], b: number[]): number => a.reduce((sum, each, index) => sum + each * b[index]!, 0)
  t.true(likeness(cat, kitten) > likeness(cat, shares) + 0.3)
  t.true(answer.usage.total_tokens > 0)
})
