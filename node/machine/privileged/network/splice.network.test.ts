import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { Duplex } from 'node:stream'
import test from 'ava'
import { splice } from './splice.ts'

/** Sends on descriptor 3, and then ends or resets the connection. */
const PROGRAM = `
import ctypes, socket, sys
link = socket.socket(fileno=3)
link.sendall(b"some data")
if sys.argv[1] == "end": link.shutdown(socket.SHUT_WR)
else: assert ctypes.CDLL(None).connect(3, bytes(16), 16) == 0
`

for (const isHalfClosed of [false, true])
  for (const ending of ['end', 'reset'])
    test.serial(`the ${ending} that arrives with data is passed on, half-closed: ${isHalfClosed}`, async (t) => {
      const server = createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1')
      await once(server, 'listening')
      const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
      const [[program]] = await Promise.all([once(server, 'connection') as Promise<[Socket]>, once(socket, 'connect')])
      server.close()
      t.teardown(() => [socket, program].forEach((each) => each.destroy()))
      program.on('error', () => {})
      let received = ''
      const stream = new Duplex({
        read() {},
        write(chunk, _, done) {
          received += chunk
          done()
        }
      })
      splice(socket, stream)
      if (isHalfClosed) {
        stream.push(null)
        await once(socket, 'finish')
      }
      // The event loop stands still, so it finds both at once.
      const { fd } = Reflect.get(program, '_handle') as { fd: number }
      t.is(spawnSync('python3', ['-c', PROGRAM, ending], { stdio: ['ignore', 'ignore', 'inherit', fd] }).status, 0)
      const seen = await once(stream, 'finish').then(
        () => 'end',
        () => 'reset'
      )
      t.deepEqual([received, seen], ['some data', ending])
    })
