/**
 * Registers the parts of OpenAI's API that this node serves itself on its services' endpoint: files, batches and
 * fine-tuning.
 */
import { Batches } from '../batches/batches.ts'
import { ClientFiles } from '../client-files/client-files.ts'
import { FineTuning, type FineTuningOptions } from '../fine-tuning/fine-tuning.ts'
import type { ApiRoute } from '../serving/gateway/gateway.ts'
import type { Services } from '../serving/services.ts'

/** The cleanup interval, and thus how soon a removed API key's files are deleted. */
const CLEANUP_INTERVAL_MS = 3_600_000

export interface OpenAiParts {
  /** Resumes the batches and fine-tuning jobs from before a node restart. Call it after `services.open`. */
  open: () => Promise<void>
  close: () => Promise<void>
}

export function openAiRoutes(
  options: Omit<FineTuningOptions, 'files' | 'services'> & { services: Services }
): OpenAiParts {
  const { services, dataDir } = options
  const { address } = services
  const files = new ClientFiles(dataDir, services.damage)
  const tuning = new FineTuning({ ...options, files })
  const batches = new Batches({ node: options.node, services, files, dataDir })
  const sharedHandler = lazyHandler(async () => (await import('./api.ts')).sharedRoutes(files, batches))
  const ownerHandler = lazyHandler(async () => (await import('./api.ts')).ownerRoutes(tuning))
  for (const path of ['files', 'batches']) address.addRoute(path, { answer: sharedHandler, isForGuests: true })
  for (const path of ['fine_tuning', 'models']) address.addRoute(path, { answer: ownerHandler })
  const hasKey = async (owner: string): Promise<boolean> =>
    owner === '' || (await address.keys.withDigest(owner)) !== undefined
  const tidy = async (): Promise<void> => {
    try {
      await batches.tidy(hasKey)
      await files.tidy(hasKey)
    } catch {
      // Skip this cleanup: API keys that cannot be read right now may still be valid.
    }
  }
  const timer = setInterval(() => void tidy(), CLEANUP_INTERVAL_MS).unref()
  return {
    open: async () => {
      await files.open()
      await Promise.all([tuning.open(), batches.open()])
      await tidy()
    },
    close: async () => {
      clearInterval(timer)
      await Promise.all([tuning.close(), batches.close()])
    }
  }
}

/** Loads a router on its first request. Few nodes ever get one, and the libraries take 5 MiB of memory. */
function lazyHandler(load: () => Promise<{ fetch: ApiRoute['answer'] }>): ApiRoute['answer'] {
  let app: ReturnType<typeof load> | undefined
  return async (...args) => await (await (app ??= load())).fetch(...args)
}
