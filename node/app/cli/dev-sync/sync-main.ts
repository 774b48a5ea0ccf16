/**
 * The background process that syncs a `swarm dev` session: `sync-main.ts DATA_DIR SOCKET JOB`. It is a separate process
 * because a session can have several terminals, or none. A request is a flush, whose `isUse` field says whether it
 * counts as user activity, or a pull.
 */
import { rmSync } from 'node:fs'
import '../../../core/no-inspector.ts'
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { hasAuthorization, tokenHeaders } from '../../http/api-token.ts'
import { listenOn } from '../../http/socket.ts'
import { readSession } from './session.ts'
import { type SyncRequest, syncSocket } from './sync-client.ts'
import { Syncer } from './syncer.ts'

const [dataDir = '', socket = '', job = ''] = process.argv.slice(2)
const nodePaths = { dataDir, socket }
const session = readSession(nodePaths, job)
if (session === undefined) throw new Error(`${job} is not a session`)
const syncer = new Syncer(nodePaths, session)
const server = createServer((request, response) => {
  // Require the node's API token: a job that can reach the node's socket can reach this one too.
  const { authorization } = tokenHeaders(socket)
  if (authorization !== undefined && !hasAuthorization(request, authorization))
    return void response.writeHead(401).end(JSON.stringify({ error: "the node's API token is missing" }))
  // Send spaces before the JSON as a keepalive during long operations.
  const keepalive = setInterval(() => response.write(' '), 5000)
  void (json(request) as Promise<SyncRequest>)
    .then(async (body) => ('isUse' in body ? await syncer.flush(body.isUse) : await syncer.pull(body)))
    .catch((error: Error) => ({ error: error.message }))
    .finally(() => clearInterval(keepalive))
    .then((result) => response.end(JSON.stringify(result)))
})
await listenOn(server, syncSocket(nodePaths, job))
await syncer.ended
syncer.close()
rmSync(syncSocket(nodePaths, job), { force: true })
server.close()
