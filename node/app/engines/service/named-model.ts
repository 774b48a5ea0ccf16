/**
 * Builds the request of `swarm serve hf:OWNER/MODEL` for callers that are not allowed to specify a directory or a
 * command.
 */
import type { Config } from '../../../core/config/index.ts'
import { UsageError } from '../../command/errors.ts'
import type { Described } from '../../submit/describe.ts'
import { ENGINE_SCRIPTS_DIR } from '../engine.ts'
import type { ServeFlags } from '../flags.ts'
import { describeService } from './describe.ts'
import { fetchModelMetadata } from './model.ts'
import { readService, type ServiceBody } from './submission.ts'
import { isYamlFile } from '../../submit/after-file.ts'
import { isHubAddress } from '../../../files/models/address.ts'

/** @throws UsageError */
export async function describeModel(
  address: string,
  flags: ServeFlags,
  config: Pick<Config, 'modelHub'>,
  env: NodeJS.ProcessEnv
): Promise<Described<ServiceBody>> {
  // `readService` would treat anything else as a command, or as a service file on this machine.
  if (!isHubAddress(address) || isYamlFile(address))
    throw new UsageError('this is not the name of a model', 'use a name such as hf:Qwen/Qwen3-0.6B')
  const service = readService(flags, [address], env, await fetchModelMetadata([address], config, env, flags))
  // If the engine set no working directory, the node's current directory would be uploaded.
  if (service.dir !== ENGINE_SCRIPTS_DIR)
    throw new UsageError('this model needs a working directory', 'use `swarm serve`')
  return await describeService(service, env)
}
