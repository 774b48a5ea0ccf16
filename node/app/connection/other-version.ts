/** Warns on stderr, once per command, if the running node's version differs from the CLI's. */
import type { NodeResponse } from '../http/unix-fetch.ts'
import { VERSION_HEADER } from '../http/version.ts'
import { swarmVersion, TYPED } from '../../core/installation.ts'

let isDone = false

/** @param response any response from the node; 0.1.0 nodes send no version header */
export function noteOtherVersion(response: Pick<NodeResponse, 'headers'>, write = writeToStderr): void {
  if (isDone) return
  isDone = true
  const node = (response.headers.get(VERSION_HEADER) ?? '0.1.0').split(' ')[0]
  const own = swarmVersion()
  if (node !== own)
    write(
      `note: the running node is swarm ${node}, and this command is ${own}; to use the same version: ${TYPED.swarm} update\n`
    )
}

function writeToStderr(text: string): void {
  process.stderr.write(text)
}
