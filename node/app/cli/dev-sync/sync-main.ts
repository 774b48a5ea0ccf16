/**
 * The background process that syncs a session: `sync-main.ts DATA_DIR SOCKET JOB`. It is not part of a terminal's command,
 * because a session can have several terminals, or none.
 */
import '../../../core/no-inspector.ts'
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { hasAuthorization, tokenHeaders } from '../../http/api-token.ts'
import { listenOn } from '../../http/socket.ts'
import { readSession } from './session.ts'
import { type SyncRequest, syncSocket } from './sync-client.ts'
import { Syncer } from './syncer.ts'

const [dataDir = '', socket = '', job = ''] = process.argv.slice(2)
const place = { dataDir, socket }
const session = readSession(place, job)
if (session === undefined) throw new Error(`${job} is not a session`)
const syncer = new Syncer(place, session)
const server = createServer((request, response) => {
  // Jobs that can reach the node's socket can reach this one.
  const { authorization } = tokenHeaders(socket)
  if (authorization !== undefined && !hasAuthorization(request, authorization))
    return void response.writeHead(401).end(JSON.stringify({ error: "the node's API token is missing" }))
  // Spaces before the JSON show that long work goes on.
  const alive = setInterval(() => response.write(' '), 5000)
  void (json(request) as Promise<SyncRequest>)
    .then(async (asked) => ('isUse' in asked ? await syncer.flush(asked.isUse) : await syncer.pull(asked)))
    .catch((error: Error) => ({ error: error.message }))
    .finally(() => clearInterval(alive))
    .then((result) => response.end(JSON.stringify(result)))
})
await listenOn(server, syncSocket(place, job))
await syncer.ended
syncer.close()
server.close()
