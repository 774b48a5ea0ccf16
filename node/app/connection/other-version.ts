/** Warns on stderr, once per command, if the running node's version differs from the CLI's. */
import type { NodeResponse } from '../http/unix-fetch.ts'
import { versionOf } from '../http/version.ts'
import { swarmVersion, SUGGESTED_COMMANDS } from '../../core/installation.ts'

let hasChecked = false

export function noteOtherVersion(response: Pick<NodeResponse, 'headers'>, write = writeToStderr): void {
  if (hasChecked) return
  hasChecked = true
  const nodeVersion = versionOf(response)
  const cliVersion = swarmVersion()
  if (nodeVersion !== '' && nodeVersion !== cliVersion)
    write(
      `note: the running node is swarm ${nodeVersion}, and this command is ${cliVersion}; to use the same version: ${SUGGESTED_COMMANDS.swarm} update\n`
    )
}

function writeToStderr(text: string): void {
  process.stderr.write(text)
}
