/** Runs the fine-tuning program on loopback, without nodes, for its tests and its benchmark. */
import { globSync, mkdtempSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { findEnvironment } from '../../node/lease/environment/environment.ts'
import { buildEnvironment } from '../examples/runner/environment.ts'
import { buildMockCuda } from '../gpu/cuda/mock.ts'
import { type Rank, Ranks, resultsOf } from '../sync/ranks.ts'

export const TUNING_PROGRAM_DIR = join(import.meta.dirname, '../../node/workloads/fine-tuning/program')
/** The same hyperparameters as in `tuning_reference.py`. */
const HYPERPARAMETERS = { N_EPOCHS: '4', BATCH_SIZE: '10', LEARNING_RATE_MULTIPLIER: '5' }

export type Metrics = Array<{ step: number; train_loss: number; valid_loss: number }>

export interface TuningRunOptions {
  /** How the model's layers are split, with one entry per rank. Default: no split. */
  layers?: number[]
  /** The directory for checkpoints. Default: an empty one. */
  storage?: string
  /** The number of mock CUDA devices per rank. */
  gpus?: number
  env?: Record<string, string>
}

interface Member {
  readBytes: number
  sentBytes: number
  /** The training steps that this member reported. */
  steps: number[]
  /** Peak memory use, above the baseline after imports. */
  peakMib: number
  peakGpuMib: number
}

export interface TuningRunResult {
  metrics: Metrics
  trained_tokens: number
  examples: Record<string, { used: number; truncated: number; dropped: number }>
  base_bits: number
  activation_bits?: number
  members: Member[]
  output: string
  log: string
}

export async function openRanks({ mockCuda = false } = {}): Promise<Ranks> {
  const requirements = join(TUNING_PROGRAM_DIR, 'requirements.txt')
  const layer = await buildEnvironment(requirements, undefined, undefined, true)
  const mock = mockCuda ? [(await buildMockCuda(requirements)).site] : []
  const packages = [...mock, ...globSync(`${layer}/lib/python*/site-packages`), import.meta.dirname]
  const imports = ['peft', 'portable_bitsandbytes', 'transformers.models.llama.modeling_llama']
  return new Ranks(`${(await findEnvironment())?.path}/bin/python`, packages, imports)
}

function scriptOf(module: string, name: string, args: unknown[]): string {
  return `import json, sys
sys.dont_write_bytecode = True
from ${module} import ${name}
print("\\nRESULT", json.dumps(${name}(*json.loads(${JSON.stringify(JSON.stringify(args))}))))`
}

/** Calls a function of a Python module in this directory. */
export async function callPython<T>(ranks: Ranks, module: string, name: string, args: unknown[]): Promise<T> {
  const [result] = await ranks.results<T>({ mode: 'ddp', nodes: 1, gpus: 0, script: scriptOf(module, name, args) })
  return result as T
}

/** A test fixture: a randomly initialized model with training examples. */
export class TuningLab {
  readonly data: string
  readonly #ranks: Ranks

  static async create(ranks: Ranks, architecture: string, config: object = {}): Promise<TuningLab> {
    const lab = new TuningLab(ranks)
    await lab.#call('tuning_data', 'main', architecture, config)
    return lab
  }

  private constructor(ranks: Ranks) {
    this.#ranks = ranks
    this.data = mkdtempSync(join(ranks.dir, 'data-'))
  }

  start({ layers, storage = mkdtempSync(join(this.data, 'storage-')), gpus = 0, env }: TuningRunOptions): Rank[] {
    const variables = {
      ...HYPERPARAMETERS,
      SWARM_DATA: this.data,
      SWARM_OUTPUT: 'out',
      BASE_DATA: 'model',
      BASE_BITS: '16',
      ACTIVATION_BITS: 'full',
      ...(layers === undefined ? {} : { SWARM_SPLIT_LAYERS: layers.join() }),
      ...env
    }
    const script = scriptOf('tuning_member', 'main', [storage])
    return this.#ranks.start({ mode: 'ddp', nodes: layers?.length ?? 1, gpus, script, env: variables }).ranks
  }

  async tune(options: TuningRunOptions = {}): Promise<TuningRunResult> {
    const ranks = this.start(options)
    const members = await resultsOf<Member>(ranks)
    const { dir, log } = ranks[0] as Rank
    const output = join(dir, 'out')
    return {
      ...(JSON.parse(readFileSync(join(output, 'result.json'), 'utf8')) as TuningRunResult),
      members,
      output,
      log
    }
  }

  /** The reference losses from training with plain transformers and PEFT. */
  async reference(bits = 16, { rank = 16, alpha = 32 } = {}): Promise<Metrics> {
    return await this.#call('tuning_reference', 'train', bits, rank, alpha)
  }

  /** The validation loss of each adapter, loaded by plain PEFT. */
  async validate(adapters: string[], bits = 16): Promise<number[]> {
    return await this.#call('tuning_reference', 'validate', bits, adapters)
  }

  async #call<T>(module: string, name: string, ...args: unknown[]): Promise<T> {
    return await callPython<T>(this.#ranks, module, name, [this.data, ...args])
  }
}
