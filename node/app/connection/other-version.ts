/** Warns on stderr, once per command, if the running node's version differs from the CLI's. */
import type { NodeResponse } from '../http/unix-fetch.ts'
import { VERSION_HEADER } from '../http/version.ts'
import { swarmVersion, SUGGESTED_COMMANDS } from '../../core/installation.ts'

let hasChecked = false

/** @param response any response from the node; 0.1.0 nodes send no version header */
export function noteOtherVersion(response: Pick<NodeResponse, 'headers'>, write = writeToStderr): void {
  if (hasChecked) return
  hasChecked = true
  const nodeVersion = (response.headers.get(VERSION_HEADER) ?? '0.1.0').split(' ')[0]
  const cliVersion = swarmVersion()
  if (nodeVersion !== cliVersion)
    write(
      `note: the running node is swarm ${nodeVersion}, and this command is ${cliVersion}; to use the same version: ${SUGGESTED_COMMANDS.swarm} update\n`
    )
}

function writeToStderr(text: string): void {
  process.stderr.write(text)
}
