/**
 * Shared setup for the servers in `engine/model_servers`, one for each kind of non-chat model. These models are small,
 * so each replica runs on one provider.
 */
import { join } from 'node:path'
import { hubAddressText, parseHubAddress } from '../../files/models/address.ts'
import { chooseFiles } from '../../files/models/choice.ts'
import { sizeOfModel } from '../../files/models/known-model.ts'
import { UsageError } from '../command/errors.ts'
import { isSharded, MODEL_DATASET, ENGINE_SCRIPTS_DIR, type Service, type ServeRequest } from './engine.ts'
import { memoryFor } from './memory.ts'

const GB = 1e9
/** The default, which is enough for small models. */
const DEFAULT_MEMORY = '2GB'
/** The servers run offline, since the model's files are all that they need. */
const OFFLINE_VARIABLES = { HF_HUB_OFFLINE: '1', HF_HUB_DISABLE_PROGRESS_BARS: '1' }

export interface ModelServer {
  /** The module in `engine/model_servers`. */
  program: string
  /** Its requirements file, in the same directory. */
  requirements: string
  /** The server's memory overhead, in addition to the model. */
  besideGb: number
  /** The model's memory use, as a multiple of the size of its files. */
  times: number
}

export function modelServer(request: ServeRequest, { program, requirements, besideGb, times }: ModelServer): Service {
  const { repository, flags, model, words } = request
  if (isSharded(request))
    throw new UsageError(
      `${repository} runs on one provider`,
      'remove --nodes; with --replicas, several providers each load the whole model and share the requests'
    )
  const bytes = model && sizeOfModel(model)
  const memory = memoryFor(request, { usual: DEFAULT_MEMORY, engineGb: besideGb, gb: bytes && (bytes / GB) * times })
  return {
    flags: {
      requirements: join(ENGINE_SCRIPTS_DIR, 'model_servers', requirements),
      ...flags,
      memory,
      workingDir: ENGINE_SCRIPTS_DIR
    },
    command: ['python', '-m', `model_servers.${program}`, repository, ...words],
    variables: OFFLINE_VARIABLES
  }
}

/** Selects only files that match `patterns`, unless the user chose files. Many repositories hold several formats. */
export function withFiles(request: ServeRequest, patterns: string): ServeRequest {
  const { model, flags, repository } = request
  const address = parseHubAddress(request.address)
  if (model === undefined || address.files !== '') return request
  const selectedPaths = new Set(chooseFiles(model.paths, patterns, repository))
  const data = `${MODEL_DATASET}=${hubAddressText({ ...address, files: patterns })}`
  return {
    ...request,
    model: { ...model, files: model.files.filter(({ path }) => selectedPaths.has(path)) },
    flags: { ...flags, data: [...(flags.data ?? []).slice(0, -1), data] }
  }
}

export function hasFile({ model }: Pick<ServeRequest, 'model'>, name: string | RegExp): boolean {
  return model?.paths.some((path) => (typeof name === 'string' ? path === name : name.test(path))) === true
}
