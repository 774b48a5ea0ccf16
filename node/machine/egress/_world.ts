/**
 * For tests: serves HTTP on port 80 of each address among its arguments. It answers with the address, and `/to/ADDRESS`
 * redirects to another one. If there are arguments `NAME=ADDRESS`, a name server on the first address knows these
 * names. Sends `ready` to its parent.
 */
import { createSocket } from 'node:dgram'
import { createServer } from 'node:http'
import { once } from 'node:events'
import { encodeDnsResponse, Code, readQuestion } from './dns-message.ts'

const addresses = process.argv.slice(2).filter((word) => !word.includes('='))
const names = new Map(
  process.argv.slice(2).flatMap((word) => (word.includes('=') ? [word.split('=') as [string, string]] : []))
)

for (const address of addresses) {
  const server = createServer(({ url = '' }, response) => {
    const to = /^\/to\/(.+)$/.exec(url)?.[1]
    if (to !== undefined) response.writeHead(302, { location: `http://${to}/` })
    response.end(`from ${address}`)
  })
  server.listen(80, address)
  await once(server, 'listening')
}
if (names.size > 0) {
  const socket = createSocket('udp4')
  socket.on('message', (packet, from) => {
    const question = readQuestion(packet)
    if (question === undefined) return
    const address = question.type === 'A' ? names.get(question.name) : undefined
    const answer =
      address === undefined
        ? encodeDnsResponse(question, Code.unknown)
        : encodeDnsResponse(question, Code.ok, [{ address, ttl: 60 }])
    socket.send(answer, from.port, from.address)
  })
  socket.bind(53, addresses[0])
  await once(socket, 'listening')
}
process.on('disconnect', () => process.exit(0))
process.send?.('ready')
