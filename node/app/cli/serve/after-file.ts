/** Reads the flags of `swarm serve` that follow a model or a service file. */
import { isHubAddress } from '../../../files/models/address.ts'
import type { Invocation } from '../../command/command.ts'
import { addServeFlags, type ServeFlags } from '../../engines/flags.ts'
import { flagsAroundFile, isYamlFile } from '../../submit/after-file.ts'
import { processOutput } from '../../terminal/output.ts'

export function withFlagsAfterFile(invocation: Invocation<ServeFlags>): Invocation<ServeFlags> {
  const [file = '', ...rest] = invocation.args
  if (!isYamlFile(file) && !isHubAddress(file)) return invocation
  const { flags, args } = flagsAroundFile('serve', invocation.flags, rest, addServeFlags)
  return { ...invocation, flags, args: [file, ...args], output: processOutput(flags.json === true) }
}
