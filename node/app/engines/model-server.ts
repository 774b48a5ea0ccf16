/**
 * What the servers in `engine/model_servers` have in common. There is one for each kind of model that does not chat. They run on
 * one provider, since these models are small.
 */
import { join } from 'node:path'
import { hubAddressText, parseHubAddress } from '../../files/models/address.ts'
import { chooseFiles } from '../../files/models/choice.ts'
import { sizeOfModel } from '../../files/models/known-model.ts'
import { UsageError } from '../command/errors.ts'
import { isSpread, MODEL_SET, PROGRAMS, type Service, type Wanted } from './engine.ts'
import { memoryFor } from './memory.ts'

const GB = 1e9
/** For models that are small. */
const USUAL_MEMORY = '2GB'
/** Everything they need is in the model's files. */
const VARIABLES = { HF_HUB_OFFLINE: '1', HF_HUB_DISABLE_PROGRESS_BARS: '1' }

export interface ModelServer {
  /** The module in `engine/model_servers`. */
  program: string
  /** The file there with its packages. */
  requirements: string
  /** The memory that it takes without a model, and how many times the size of the model's files. */
  besideGb: number
  times: number
}

export function modelServer(wanted: Wanted, { program, requirements, besideGb, times }: ModelServer): Service {
  const { repository, flags, model, words } = wanted
  if (isSpread(wanted))
    throw new UsageError(
      `${repository} runs on one provider`,
      'remove --nodes; with --replicas, several providers each load the whole model and share the requests'
    )
  const bytes = model && sizeOfModel(model)
  const memory = memoryFor(wanted, { usual: USUAL_MEMORY, engineGb: besideGb, gb: bytes && (bytes / GB) * times })
  return {
    flags: {
      requirements: join(PROGRAMS, 'model_servers', requirements),
      ...flags,
      memory,
      workingDir: PROGRAMS
    },
    command: ['python', '-m', `model_servers.${program}`, repository, ...words],
    variables: VARIABLES
  }
}

/** The same with fewer files, if the user has not named any: many repositories have a model several times. */
export function withFiles(wanted: Wanted, patterns: string): Wanted {
  const { model, flags, repository } = wanted
  const address = parseHubAddress(wanted.address)
  if (model === undefined || address.files !== '') return wanted
  const chosen = new Set(chooseFiles(model.paths, patterns, repository))
  const data = `${MODEL_SET}=${hubAddressText({ ...address, files: patterns })}`
  return {
    ...wanted,
    model: { ...model, files: model.files.filter(({ path }) => chosen.has(path)) },
    flags: { ...flags, data: [...(flags.data ?? []).slice(0, -1), data] }
  }
}

export function hasFile({ model }: Pick<Wanted, 'model'>, name: string | RegExp): boolean {
  return model?.paths.some((path) => (typeof name === 'string' ? path === name : name.test(path))) === true
}
