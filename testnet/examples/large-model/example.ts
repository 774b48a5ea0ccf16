import type { ChildProcess } from 'node:child_process'
import { join } from 'node:path'
import { execa } from 'execa'
import { ENGINE_SCRIPTS_DIR } from '../../../node/app/engines/engine.ts'
import { responseJson } from '../../../node/app/http/client.ts'
import { findPython } from '../../../node/lease/environment/python.ts'
import { TRAINING_PROGRAM_DIR } from '../../../node/workloads/fine-tuning/training.ts'
import { cliMain, inNamespace, testnetEnvironment } from '../../local/process.ts'
import type { Example, Step } from '../runner/definition.ts'
import { buildEnvironment } from '../runner/environment.ts'
import { fetchModel, HUB_ENV, startHubs } from '../serve/hub.ts'

export const MODEL = 'HuggingFaceTB/SmolLM2-135M-Instruct'
const GPUS_GB = [3, 2]
/** The directory that each node's mock Hugging Face hub serves. It holds the model as safetensors and as GGUF. */
const MODEL_DIR = join(import.meta.dirname, 'model')
const CLAIMED_GPU_FLAGS = ['--gpus', '1', '--accept-claimed']

let hubs: ChildProcess[] = []
let adapter = ''

/**
 * A step that makes a provider the requester's friend. A model is split only across your own and your friends'
 * machines.
 */
function befriend(nodeIndex: number): Step {
  return {
    name: `join-${nodeIndex}`,
    args: async ({ testnet }) => {
      const { namespace, env } = testnet.node(nodeIndex)
      const [file = '', ...args] = inNamespace(namespace, [process.execPath, cliMain, 'invite', 'laptop'])
      const { stdout } = await execa(file, args, { env: testnetEnvironment(env), extendEnv: false, timeout: 60_000 })
      return ['join', stdout]
    }
  }
}

export const example: Example = {
  about: 'A model that fits neither of two unequal GPUs is fine-tuned across both, and then served across both',
  network: {
    providers: GPUS_GB.length,
    memoryMib: 4096,
    env: (nodeIndex, role) =>
      role === 'provider' ? { ...HUB_ENV, SWARM_CLAIM_GPUS: `SMALL:${GPUS_GB[nodeIndex]}GB` } : HUB_ENV
  },
  needsMib: 5000,
  prepare: async ({ folder, say, signal }) => {
    say(`downloading ${MODEL}`)
    await fetchModel(MODEL, MODEL_DIR)
    await execa((await findPython()).executable, [join(folder, '../serve/get_model.py'), MODEL_DIR], {
      cancelSignal: signal
    })
    for (const file of [join(TRAINING_PROGRAM_DIR, 'requirements.txt'), join(ENGINE_SCRIPTS_DIR, 'llama-gpu.txt')])
      await buildEnvironment(file, say, signal, true)
  },
  steps: [
    ...GPUS_GB.map((_, nodeIndex) => befriend(nodeIndex)),
    {
      name: 'finetune',
      before: async ({ testnet }) => {
        hubs = await startHubs(testnet.nodes, MODEL, MODEL_DIR)
      },
      // The model is small, so make it too large for one GPU by reserving memory for long examples (and, in the next
      // step, for a long context).
      args: [
        ...['finetune', `hf:${MODEL}`, 'pirate.jsonl', ...CLAIMED_GPU_FLAGS],
        ...['--max-tokens', '4096', '--epochs', '8', '--learning-rate', '1e-3']
      ],
      check: ({ json, output }, expect) => {
        const { layers = [], base_bits } = json('result.json') as { layers?: number[]; base_bits: number }
        expect('two providers trained unequal stages', new Set(layers).size === 2, layers.join(', '))
        expect('the base weights had 4 bits', base_bits === 4)
        adapter = output
      }
    },
    {
      name: 'serve',
      args: () => [
        ...['serve', `hf:${MODEL}/*.gguf`, '--adapter', adapter, '--name', 'pirate', ...CLAIMED_GPU_FLAGS],
        ...['--env', 'LLAMA_ON_CPU=1', '--', '--ctx-size', '122880', '--ubatch-size', '16']
      ],
      check: ({ stdout, stderr }, expect) => expect('the model is split', /split by layers/.test(stdout + stderr))
    },
    {
      name: 'ask',
      program: 'python',
      args: ['ask.py'],
      env: async ({ client }) => {
        const { address, key } = await responseJson(client.services.$get())
        return { OPENAI_BASE_URL: address, OPENAI_API_KEY: key }
      },
      check: ({ stdout }, expect) => expect('it answers as it was taught', stdout.includes('Arr, a pirate!'), stdout)
    },
    { name: 'stop', args: ['serve', 'stop', 'pirate'], before: () => hubs.forEach((hub) => void hub.kill()) }
  ]
}
