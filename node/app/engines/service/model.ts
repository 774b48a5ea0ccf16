/**
 * `swarm serve hf:OWNER/MODEL`: a service for a model by its name alone. Its providers fetch the model, and install the
 * engine that runs it, see `engines/choose.ts`.
 */
import { isNoGpu } from '../../../../protocol/fit/gpu-grammar.ts'
import { NO_RAY } from '../../../../protocol/fit/versions.ts'
import { type HubAddress, hubAddressText, isHubAddress, parseHubAddress } from '../../../files/models/address.ts'
import type { KnownModel } from '../../../files/models/known-model.ts'
import { Models } from '../../../files/models/models.ts'
import { personalToken } from '../../../files/models/named-hub.ts'
import { UsageError } from '../../command/errors.ts'
import { chooseEngine } from '../choose.ts'
import { isSpread, MODEL_SET, PROGRAMS, type Service } from '../engine.ts'
import type { ServeFlags } from '../flags.ts'

/**
 * Asks the hub about the model for which a command needs an engine, as its user would reach it. Undefined if there is none,
 * or if the hub does not answer soon.
 * @param modelHub the setting of this machine
 */
export async function knownModel(
  [address = '', ...words]: readonly string[],
  { modelHub }: { modelHub?: string | undefined },
  env: NodeJS.ProcessEnv
): Promise<KnownModel | undefined> {
  if (!isHubAddress(address) || isProgram(words)) return undefined
  parseAddress(address)
  const models = new Models(modelHub, env)
  try {
    return await models.describe(address, personalToken(env))
  } finally {
    models.close()
  }
}

/**
 * @param words a program of the user's own, or flags for the engine
 * @param model what its files say, if a hub has answered
 * @throws UsageError
 */
export function modelService(address: string, typed: ServeFlags, words: string[], model?: KnownModel): Service {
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
  // Each provider runs a part of the engine. The parts find each other without Ray.
  return { flags: { ...made, perNode: true, ray: flags.ray ?? NO_RAY, workingDir: PROGRAMS }, ...program }
}

/** Whether the words after a model are a program, and no flags for its engine. */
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
