/**
 * `swarm serve hf:OWNER/MODEL`: builds a service from a model name. Providers download the model and install the engine
 * that `engines/choose.ts` selects.
 */
import { isNoGpu } from '../../../../protocol/fit/gpu-grammar.ts'
import { NO_RAY } from '../../../../protocol/fit/versions.ts'
import { type HubAddress, hubAddressText, isHubAddress, parseHubAddress } from '../../../files/models/address.ts'
import { Models } from '../../../files/models/models.ts'
import { personalToken } from '../../../files/models/named-hub.ts'
import { UsageError } from '../../command/errors.ts'
import { chooseEngine } from '../choose.ts'
import { isSharded, MODEL_DATASET, ENGINE_SCRIPTS_DIR, type ServedModel, type Service } from '../engine.ts'
import type { ServeFlags } from '../flags.ts'
import { readGguf } from '../gguf.ts'
import { refuseRange } from '../../submit/job/needs.ts'

const GGUF_HEADERS_TIMEOUT_MS = 120_000

/**
 * Gets a model's metadata with the user's token and this machine's `modelHub` setting. Undefined if the command needs
 * no engine, or the hub does not respond in time.
 */
export async function fetchModelMetadata(
  [address = '', ...words]: readonly string[],
  { modelHub }: { modelHub?: string | undefined },
  env: NodeJS.ProcessEnv,
  { gpus }: Pick<ServeFlags, 'gpus'> = {}
): Promise<ServedModel | undefined> {
  if (!isHubAddress(address) || isProgram(words)) return undefined
  const { revision } = parseAddress(address)
  const models = new Models(modelHub, env)
  try {
    const model = await models.describe(address, personalToken(env))
    if (model === undefined || gpus === undefined || isNoGpu(gpus)) return model
    const repository = models.ownRepository(
      model.repository,
      models.hubOf(),
      AbortSignal.timeout(GGUF_HEADERS_TIMEOUT_MS)
    )
    const gguf = await readGguf(repository, revision, model).catch((cause: Error) => {
      throw new UsageError(cause.message, '', { cause })
    })
    return { ...model, gguf }
  } finally {
    models.close()
  }
}

/**
 * @param words the user's own command, or flags for the engine
 * @param model the model's metadata, if the hub responded
 * @throws UsageError
 */
export function modelService(address: string, userFlags: ServeFlags, words: string[], model?: ServedModel): Service {
  refuseRange(userFlags)
  const parsedAddress = parseAddress(address)
  const { repository } = parsedAddress
  const { patterns = '' } = model ?? {}
  const datasetAddress = patterns === '' ? address : hubAddressText({ ...parsedAddress, files: patterns })
  const flags: ServeFlags = {
    ...userFlags,
    name: userFlags.name ?? (repository.split('/').at(-1) ?? '').slice(0, 32),
    data: [...(userFlags.data ?? []), `${MODEL_DATASET}=${datasetAddress}`]
  }
  if (isProgram(words)) return { flags, command: words }
  if (isNoGpu(flags.gpus)) delete flags.gpus
  const request = { address, repository, model, flags, words }
  const { flags: engineFlags, ...program } = chooseEngine(request).service(request)
  if (!isSharded(request)) return { flags: engineFlags, ...program }
  // Each provider runs one shard. The shards connect to each other without Ray.
  return {
    flags: { ...engineFlags, perNode: true, ray: flags.ray ?? NO_RAY, workingDir: ENGINE_SCRIPTS_DIR },
    ...program
  }
}

/** Whether the arguments after the model are a command rather than engine flags. */
function isProgram([first = '-']: readonly string[]): boolean {
  return !first.startsWith('-')
}

function parseAddress(address: string): HubAddress {
  try {
    return parseHubAddress(address)
  } catch (cause) {
    throw new UsageError((cause as Error).message, '', { cause })
  }
}
