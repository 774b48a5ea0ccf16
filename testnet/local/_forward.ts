/** Lets a node, which cannot reach the host's network, use a server on the test's loopback. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { connect, type Server } from 'node:net'
import { pipeline } from 'node:stream'
import { withTimeout } from './_running.ts'
import { inNamespace } from './process.ts'

/** A socket stays in the namespace in which it was made, whichever process has it. */
const LISTEN = `const server = net.createServer().listen(Number(process.argv[1]), '127.0.0.1', () => process.send('', server))
process.on('disconnect', () => process.exit())`

/** Forwards a port on the namespace's loopback to the same port here. Close the server after use. */
export async function forwardPort(namespace: string, port: number): Promise<Server> {
  const [file = '', ...args] = inNamespace(namespace, [process.execPath, '-e', LISTEN, String(port)])
  const child = spawn(file, args, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] })
  const exited = once(child, 'exit')
  try {
    const [, server] = (await withTimeout(once(child, 'message'), () => `a port in ${namespace}`)) as [string, Server]
    return server.on('connection', (socket) => pipeline(socket, connect(port, '127.0.0.1'), socket, () => {}))
  } finally {
    child.kill()
    await exited
  }
}
