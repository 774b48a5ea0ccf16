import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:net'

let lastPort = randomInt(20_000, 32_000)

/** A TCP port for a test that listens later. It lies below the ephemeral range, so no other socket gets it meanwhile. */
export async function freePort(): Promise<number> {
  for (;;) {
    lastPort = lastPort < 32_000 ? lastPort + 1 : 20_000
    const port = lastPort
    const server = createServer().listen(port, '127.0.0.1')
    const isFree = await once(server, 'listening').then(
      () => true,
      () => false
    )
    await new Promise((resolve) => server.close(resolve))
    if (isFree) return port
  }
}
