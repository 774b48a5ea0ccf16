/** Says on stderr, once per command, that the running node has another version than this command. */
import { VERSION_HEADER } from '../http/version.ts'
import { swarmVersion, TYPED } from '../../core/installation.ts'

let isDone = false

/** @param response any answer of the node. Nodes of 0.1.0 do not name their version. */
export function noteOtherVersion(response: Pick<Response, 'headers'>, write = writeToStderr): void {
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
