import { existsSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'

const ENGINES = [
  'llama-nodes.txt',
  'llama-safetensors.txt',
  'llama.txt',
  'model_servers/pictures-cpu.txt',
  'model_servers/pictures.txt',
  'model_servers/speech.txt',
  'model_servers/texts.txt',
  'model_servers/transcription.txt',
  'vllm-audio.txt',
  'vllm-cpu.txt',
  'vllm.txt'
]

test('the files that stored services and Slurm pools of 0.4.0 name are still there', (t) => {
  const paths = ['slurm/allocation/main.ts', ...ENGINES.map((file) => `serve/engine/${file}`)]
  t.deepEqual(
    paths.filter((path) => !existsSync(join(import.meta.dirname, path))),
    []
  )
})
