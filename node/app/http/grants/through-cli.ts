/**
 * Replaces `send.ts` in the `swarm/client` bundle. It delegates to the CLI, because the caller's Node.js may be too old
 * to build a submission.
 */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { COMMANDS_FOLDER } from '../../../core/installation.ts'
import { nodeUnreachableError } from '../unix-fetch.ts'

export async function sendGranting(dataDir: string, socket: string, request: Request): Promise<Response> {
  const { method, url, signal } = request
  const input = await request.text()
  const args = [
    'grant',
    'add',
    '--data-dir',
    dataDir,
    '--api-socket',
    socket,
    '--request',
    method,
    new URL(url).pathname
  ]
  const running = promisify(execFile)(join(COMMANDS_FOLDER, 'swarm'), args, { signal, maxBuffer: Infinity })
  running.child.stdin?.on('error', () => {}).end(input)
  const { stdout } = await running.catch((cause: Error) => {
    throw nodeUnreachableError(socket, cause)
  })
  const { status, body } = JSON.parse(stdout) as { status: number; body: string }
  return new Response(body, { status, headers: { 'content-type': 'application/json' } })
}
