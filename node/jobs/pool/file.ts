/**
 * The pool configuration file that `SWARM_POOL` points to: the resources of one provider, the maximum number of
 * providers, and the cluster that runs them.
 */
import * as z from 'zod'
import { ConfigError } from '../../core/config/errors.ts'
import * as kinds from '../../core/config/kinds.ts'
import { duration } from '../../core/config/quantities.ts'
import { readTextFile } from '../../core/disk/text-file.ts'
import { MINUTE_MS } from '../../core/text/duration.ts'
import { MAX_MACHINES } from '../tokens/token-node.ts'
import type { PoolBackend } from './backend.ts'
import { createKubernetesBackend, KubernetesSchema } from './kubernetes/backend.ts'
import { createSlurmBackend, SlurmSchema } from './slurm/backend.ts'

const BACKENDS = {
  kubernetes: KubernetesSchema.transform(createKubernetesBackend).optional(),
  slurm: SlurmSchema.transform(createSlurmBackend).optional()
}

function field<T>({ schema, accepted }: kinds.Kind<T>): z.ZodType<T> {
  return z.custom((value) => schema.safeParse(value).success, `expected ${accepted}`).pipe(schema)
}

const FileSchema = z.strictObject({
  // One less than the limit of machines per join token, because the pool node itself counts as one of them.
  max: field(kinds.integer(1, MAX_MACHINES - 1)),
  idle: field(duration(1000)).default(2 * MINUTE_MS),
  startTimeout: field(duration(1000)).default(10 * MINUTE_MS),
  gpus: field(kinds.claimedGpus),
  claimed: z.boolean().default(false),
  cpus: z.number().positive().max(4096),
  memoryMib: z.int().min(256),
  maxTime: field(duration(1000)).optional(),
  ...BACKENDS
})

/** Durations are in ms. */
export type PoolFile = Omit<z.infer<typeof FileSchema>, keyof typeof BACKENDS> & { backend: PoolBackend }

/**
 * @param replacement a fake backend for tests
 * @throws ConfigError
 */
export function readPoolFile(path: string, replacement?: PoolBackend): PoolFile {
  try {
    const { kubernetes, slurm, ...file } = FileSchema.parse(JSON.parse(readTextFile(path)))
    const [backend, other] = [replacement, kubernetes, slurm].filter((one) => one !== undefined)
    if (backend === undefined || other !== undefined) throw new Error('it needs either "kubernetes" or "slurm"')
    return { ...file, backend }
  } catch (cause) {
    const reason =
      cause instanceof z.ZodError
        ? cause.issues.map((issue) => [issue.path.join('.'), issue.message].filter(Boolean).join(': ')).join('; ')
        : (cause as Error).message
    throw new ConfigError('SWARM_POOL', path, 'a file as in docs/providers/pools.md', {
      cause,
      problem: `${path}: ${reason}`
    })
  }
}
