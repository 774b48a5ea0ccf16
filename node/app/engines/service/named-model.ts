/** Describes `swarm serve hf:OWNER/MODEL` for callers that must not name a directory or a command. */
import type { Config } from '../../../core/config/index.ts'
import { UsageError } from '../../command/errors.ts'
import type { Described } from '../../submit/describe.ts'
import { PROGRAMS } from '../engine.ts'
import type { ServeFlags } from '../flags.ts'
import { describeService } from './describe.ts'
import { knownModel } from './model.ts'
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
  // `readService` would read anything else as a program, or as a service file of this machine.
  if (!isHubAddress(address) || isYamlFile(address))
    throw new UsageError('this is not the name of a model', 'use a name such as hf:Qwen/Qwen3-0.6B')
  const service = readService(flags, [address], env, await knownModel([address], config, env, flags))
  // Without a directory of its own, an engine would upload the node's current one.
  if (service.dir !== PROGRAMS) throw new UsageError('this model needs a working directory', 'use `swarm serve`')
  return await describeService(service, env)
}
