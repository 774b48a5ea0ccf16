/** The parts of OpenAI's API that this node answers itself, at the address of its services: files, batches and fine-tuning. */
import { Batches } from '../batches/batches.ts'
import { ClientFiles } from '../client-files/client-files.ts'
import { FineTuning, type FineTuningOptions } from '../fine-tuning/fine-tuning.ts'
import type { ApiRoute } from '../serving/gateway/gateway.ts'
import type { Services } from '../serving/services.ts'

/** How soon the files of a removed key are gone. */
const TIDY_MS = 3_600_000

export interface OpenAiParts {
  /** Goes on with what there was when the node last ended. To be called after `services.open`. */
  open: () => Promise<void>
  close: () => Promise<void>
}

export function openAiRoutes(
  options: Omit<FineTuningOptions, 'files' | 'services'> & { services: Services }
): OpenAiParts {
  const { services, dataDir } = options
  const { address } = services
  const files = new ClientFiles(dataDir)
  const tuning = new FineTuning({ ...options, files })
  const batches = new Batches({ node: options.node, services, files, dataDir })
  const shared = later(async () => (await import('./api.ts')).sharedRoutes(files, batches))
  const own = later(async () => (await import('./api.ts')).ownRoutes(tuning))
  for (const path of ['files', 'batches']) address.addRoute(path, { answer: shared, isForGuests: true })
  for (const path of ['fine_tuning', 'models']) address.addRoute(path, { answer: own })
  const hasKey = async (owner: string): Promise<boolean> =>
    owner === '' || (await address.keys.withDigest(owner)) !== undefined
  const tidy = async (): Promise<void> => {
    try {
      await batches.tidy(hasKey)
      await files.tidy(hasKey)
    } catch {
      // Keys that cannot be read at the moment may still be valid.
    }
  }
  const timer = setInterval(() => void tidy(), TIDY_MS).unref()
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

/** Few nodes are ever asked, and the libraries for that take 5 MiB. */
function later(load: () => Promise<{ fetch: ApiRoute['answer'] }>): ApiRoute['answer'] {
  let app: ReturnType<typeof load> | undefined
  return async (...asked) => await (await (app ??= load())).fetch(...asked)
}
