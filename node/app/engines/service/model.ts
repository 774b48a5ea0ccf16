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
import { isSpread, MODEL_SET, PROGRAMS, type ServedModel, type Service } from '../engine.ts'
import type { ServeFlags } from '../flags.ts'
import { readGguf } from '../gguf.ts'

const GGUF_HEADERS_MS = 120_000

/**
 * Gets a model's metadata with the user's token and this machine's `modelHub` setting. Undefined if the command needs
 * no engine, or the hub does not respond in time.
 */
export async function knownModel(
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
    const repository = models.ownRepository(model.repository, models.hubOf(), AbortSignal.timeout(GGUF_HEADERS_MS))
    const gguf = await readGguf(repository, revision, model).catch((cause: Error) => {
      throw new UsageError(cause.message, '', { cause })
    })
    return { ...model, gguf }
  } finally {
    models.close()
  }
}

/**
 * @param words a program of the user's own, or flags for the engine
 * @param model its metadata, if the hub responded
 * @throws UsageError
 */
export function modelService(address: string, typed: ServeFlags, words: string[], model?: ServedModel): Service {
  const asked = parseAddress(address)
  const { repository } = asked
  const { patterns = '' } = model ?? {}
  const found = patterns === '' ? address : hubAddressText({ ...asked, files: patterns })
  const flags: ServeFlags = {
    ...typed,
    name: typed.name ?? (repository.split('/').at(-1) ?? '').slice(0, 32),
    data: [...(typed.data ?? []), `${MODEL_SET}=${found}`]
  }
  if (isProgram(words)) return { flags, command: words }
  if (isNoGpu(flags.gpus)) delete flags.gpus
  const wanted = { address, repository, model, flags, words }
  const { flags: made, ...program } = chooseEngine(wanted).service(wanted)
  if (!isSpread(wanted)) return { flags: made, ...program }
  // Each provider runs one shard. The shards connect to each other without Ray.
  return { flags: { ...made, perNode: true, ray: flags.ray ?? NO_RAY, workingDir: PROGRAMS }, ...program }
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
