/** Merged models and the exports of the fine-tuning program answer as PEFT does with the adapter. */
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { execa } from 'execa'
import { cacheFolder } from '../../node/core/disk/user-folders.ts'
import { ENGINE_SCRIPTS_DIR } from '../../node/app/engines/engine.ts'
import { llamaConverter } from '../../node/app/engines/llama-converter.ts'
import { hubUnavailableReason } from '../../node/files/models/_public-hub.ts'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import { pythonWith } from '../examples/serve/hub.ts'
import { NEEDS, test as it } from '../local/_stage.ts'
import type { Rank, Ranks } from '../sync/ranks.ts'
import { callPython, openRanks, TUNING_PROGRAM_DIR, TuningLab } from './lab.ts'

const EXACT = 1e-4
const ANSWERS = ['A pirate, arr, arr, arr', 'To the island']
const away = NEEDS.includes(':') ? '' : await hubUnavailableReason('openai-community/gpt2')
const withHub = away === '' ? it : ava.serial.skip
const OLLAMA = join(cacheFolder(), 'swarm-ollama/bin/ollama')
const withOllama = existsSync(OLLAMA) ? withHub : ava.serial.skip

let ranks: Ranks
let python: { executable: string; env: Record<string, string> }
ava.before(async (t) => {
  if (NEEDS.includes(':')) return
  t.timeout(DOWNLOAD_MS)
  ranks = await openRanks()
  const { executable, env } = await pythonWith(join(TUNING_PROGRAM_DIR, 'requirements.txt'))
  const llama = await pythonWith(join(ENGINE_SCRIPTS_DIR, 'llama-safetensors.txt'))
  const PYTHONPATH = [env['PYTHONPATH'], llama.env['PYTHONPATH'], ENGINE_SCRIPTS_DIR, TUNING_PROGRAM_DIR].join(':')
  python = { executable, env: { ...env, PYTHONPATH, OMP_NUM_THREADS: '1', PYTHONDONTWRITEBYTECODE: '1' } }
})
ava.after.always(() => (ranks as Ranks | undefined)?.[Symbol.dispose]())

/** Servers get a network namespace, in which their ports are free and nothing else is reachable. */
async function run(script: string, args: string[], { hasServer = false } = {}) {
  const namespace = hasServer ? ['unshare', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'] : []
  const [file = '', ...rest] = [...namespace, python.executable, join(import.meta.dirname, script), ...args]
  return JSON.parse((await execa(file, rest, { env: python.env })).stdout)
}

/** @param converter a Python statement that takes the place of llama.cpp's converter */
async function labOf(architecture: string, converter?: string): Promise<TuningLab> {
  const lab = await TuningLab.create(ranks, architecture)
  symlinkSync(ENGINE_SCRIPTS_DIR, join(lab.data, 'export-merge'))
  const folder = join(lab.data, 'export-converter')
  if (converter === undefined) symlinkSync(await llamaConverter(process.env), folder)
  else {
    mkdirSync(folder)
    writeFileSync(
      join(folder, 'convert_hf_to_gguf.py'),
      `import os, signal, sys\nclass ModelBase: pass\ndef main():\n  ${converter}`
    )
  }
  return lab
}

it(`${NEEDS} a merged model has PEFT's logits, and an adapter that does not fit is refused`, async (t) => {
  t.timeout(DOWNLOAD_MS)
  const { merged, bfloat16, small, errors } = await run('serving_merge.py', [join(ranks.dir, 'merges')])
  for (const [architecture, result] of Object.entries<{ base: number; merged: number }>(merged)) {
    t.true(result.merged < EXACT && result.base > 1, `${architecture}: ${JSON.stringify(result)}`)
    t.like(result, { otherFiles: ['pytorch_model.bin'] })
  }
  t.true(bfloat16.merged < bfloat16.base / 50)
  for (const each of small) t.deepEqual(each, { keptShare: 1, isRepeatable: true })
  t.regex(errors.stacked, /do not store as separate experts; use PEFT's merge_and_unload/)
  t.regex(errors.layer, /0 tensors for the adapter's model\.layers\.2\./)
  t.regex(errors.shape, /but the adapter needs floats \(96, 63\)/)
  t.regex(errors.half, /is not one of a pair/)
  t.regex(errors.extra, /norm\.weight is not one of a pair/)
  t.regex(errors.overflow, /cannot hold/)
})

let exported: Promise<string[]> | undefined

/** GPT-2 has transposed weights and tied embeddings. Resolves with the folders of the data and the output. */
async function exportGpt2(): Promise<string[]> {
  const lab = await labOf('llama')
  await run('serving_export.py', ['write_model', lab.data])
  const env = {
    EXPORT: 'merged,gguf',
    BASE_BITS: '4',
    N_EPOCHS: '100',
    LEARNING_RATE_MULTIPLIER: '35',
    LORA_RANK: '32'
  }
  const tuned = await lab.tune({ env })
  return [lab.data, tuned.output]
}

withHub(`${NEEDS}${away} the exports of QLoRA give PEFT's text in transformers and llama.cpp`, async (t) => {
  t.timeout(DOWNLOAD_MS)
  const folders = await (exported ??= exportGpt2())
  const answers = await run('serving_export.py', ['answers', ...folders], { hasServer: true })
  t.deepEqual(answers, { peft: ANSWERS, merged: ANSWERS, llama: ANSWERS })
})

withOllama(`${NEEDS}${away} [needs ollama] the Modelfile gives Ollama the model's prompts and answers`, async (t) => {
  t.timeout(DOWNLOAD_MS)
  const folders = await (exported ??= exportGpt2())
  const ollama = await run('serving_export.py', ['ollama_answers', ...folders, OLLAMA], { hasServer: true })
  t.deepEqual(ollama.prompts, ollama.templated)
  t.true(ollama.prompts.length > 40)
  t.deepEqual(ollama.answers, ANSWERS)
})

it(`${NEEDS} a chat model that learned plain prompts is exported with a template that passes them on`, async (t) => {
  const lab = await labOf('llama', 'pass')
  writeFileSync(join(lab.data, 'model/chat_template.jinja'), '{% for m in messages %}99{{ m.content }}{% endfor %}')
  const { output } = await lab.tune({ env: { EXPORT: 'merged,gguf', PLAIN_PROMPTS: '1', N_EPOCHS: '1' } })
  const { asked, trained } = await callPython<Record<string, number[]>>(ranks, 'tuning_reference', 'prompt_tokens', [
    join(output, 'merged')
  ])
  t.deepEqual(asked, trained)
  t.regex(readFileSync(join(output, 'gguf/Modelfile'), 'utf8'), /"\^u" }}{{ "" }}/)
})

it(`${NEEDS} a split of a multimodal model exports the adapters of all members`, async (t) => {
  const lab = await labOf('gemma3', 'pass')
  const { output } = await lab.tune({ layers: [1, 3], env: { EXPORT: 'merged' } })
  const { base, merged } = await run('serving_export.py', ['merged_differences', lab.data, output])
  t.true(merged < EXACT && base > 100 * EXACT, `${merged} and ${base}`)
})

it(`${NEEDS} a tokenizer that llama.cpp does not know is refused before training`, async (t) => {
  t.timeout(DOWNLOAD_MS)
  const [rank] = (await labOf('olmo2')).start({ env: { EXPORT: 'gguf' } }) as [Rank]
  const { code, log } = await rank.waitForExit()
  t.is(code, 1)
  t.regex(log, /cannot be exported, so it was not trained: .*pre-tokenizer was not recognized/)
  t.notRegex(log, /step 1\//)
})

for (const [how, statement] of Object.entries({
  fails: 'sys.exit("the disk is full")',
  'is stopped': 'os.kill(os.getppid(), signal.SIGTERM); signal.alarm(5); signal.pause()',
  'is killed': 'os.kill(os.getppid(), signal.SIGKILL)'
}))
  it(`${NEEDS} an export that ${how} keeps the adapter, and resumes without training`, async (t) => {
    const lab = await labOf('llama', `if "--dry-run" not in sys.argv: ${statement}`)
    const [rank] = lab.start({ env: { EXPORT: 'merged,gguf' } }) as [Rank]
    const { code, log, dir } = await rank.waitForExit()
    t.not(code, 0, log)
    const RESUME_FROM = join(dir, 'out')
    const entries = readdirSync(RESUME_FROM).filter((name) => how !== 'is killed' || name !== '.partial')
    t.deepEqual(entries, ['adapter', 'result.json', 'resume'], log)
    t.deepEqual(globSync('{,.partial/*/}{merged,gguf}', { cwd: RESUME_FROM }), [])
    const { output, members } = await lab.tune({ env: { EXPORT: 'merged', RESUME_FROM } })
    t.deepEqual(members[0]?.steps, [])
    t.deepEqual(readdirSync(output), ['adapter', 'checkpoints', 'merged', 'result.json'])
  })
