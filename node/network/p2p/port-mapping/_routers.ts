/** Stand-ins on loopback for home routers that forward ports: one speaks NAT-PMP, the other UPnP. */
import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { ExecutionContext } from 'ava'

export const OUTSIDE = '203.0.113.7'

/** What a router forwards: `udp 51820` → the port behind it. */
export type Table = Map<string, string>

async function socketOn(t: ExecutionContext): Promise<{ socket: Socket; port: number }> {
  const socket = createSocket('udp4')
  t.teardown(() => void socket.close())
  socket.bind(0, '127.0.0.1')
  await once(socket, 'listening')
  return { socket, port: socket.address().port }
}

/**
 * @param loses how many requests it does not answer
 * @param maxSeconds the longest lifetime that it grants
 */
export async function natPmpRouter(
  t: ExecutionContext,
  loses = 0,
  maxSeconds = Infinity
): Promise<{ port: number; table: Table }> {
  const { socket, port } = await socketOn(t)
  const table: Table = new Map()
  let left = loses
  socket.on('message', (request, from) => {
    if (left-- > 0) return
    const answer = Buffer.alloc(request.length === 2 ? 12 : 16)
    answer.writeUInt8((request[1] ?? 0) + 128, 1)
    if (request.length === 2) answer.set(OUTSIDE.split('.').map(Number), 8)
    else {
      const protocol = request[1] === 1 ? 'udp' : 'tcp'
      const internal = request.readUInt16BE(4)
      const lifetime = Math.min(request.readUInt32BE(8), maxSeconds)
      request.copy(answer, 8, 4, 8)
      answer.writeUInt32BE(lifetime, 12)
      if (lifetime === 0) table.delete(`${protocol} ${internal}`)
      else table.set(`${protocol} ${internal}`, `${from.address}:${internal}`)
    }
    socket.send(answer, from.port, from.address)
  })
  return { port, table }
}

/**
 * Its lines are up, but for those whose path begins with `/unused`.
 * @param host how its description is named in answers to a search
 * @param describe the descriptions of its devices, which another port has than the services. `base`: the URL of these
 * @param leaseError its error code for a mapping that is not permanent
 * `asked` counts requests over HTTP.
 */
export async function upnpRouter(
  t: ExecutionContext,
  host = '127.0.0.1',
  describe?: (base: string) => string[],
  leaseError = 725
): Promise<{ port: number; table: Table; asked: () => number }> {
  const { socket, port } = await socketOn(t)
  const table: Table = new Map()
  let asked = 0
  const serve = async (answer: (path: string, body: string) => Answer): Promise<string> => {
    const server = createServer((request, response) => {
      asked++
      let body = ''
      request.on('data', (chunk) => (body += String(chunk)))
      request.on('end', () => {
        // Like some routers, it knows this header only with its capitals.
        const isUnderstood = request.method === 'GET' || request.rawHeaders.includes('SOAPAction')
        const { status, text } = isUnderstood ? answer(request.url ?? '', body) : { status: 501, text: '' }
        response.writeHead(status, { 'content-type': 'text/xml' }).end(text)
      })
    })
    t.teardown(() => void server.close())
    server.listen(0, '127.0.0.1')
    await once(server, 'listening')
    return `http://${host}:${(server.address() as AddressInfo).port}`
  }
  const services = await serve((path, body) => {
    if (body === '') return { status: 200, text: DESCRIPTION }
    return path.startsWith('/unused') ? unused(body) : act(table, body, leaseError)
  })
  const texts = describe?.(services)
  const base = texts && (await serve((path) => ({ status: 200, text: texts[Number(path.slice(1))] ?? '' })))
  const locations = texts?.map((_, index) => `${base}/${index}`) ?? [`${services}/rootDesc.xml`]
  socket.on('message', (_, from) => {
    for (const location of locations)
      socket.send(`HTTP/1.1 200 OK\r\nLOCATION: ${location}\r\n\r\n`, from.port, from.address)
  })
  return { port, table, asked: () => asked }
}

interface Answer {
  status: number
  text: string
}

/** What the service of a line says that nobody uses. It takes all ports, and forwards none. */
function unused(body: string): Answer {
  const isStatus = body.includes('GetStatusInfo')
  const text = isStatus ? '<NewConnectionStatus>Unconfigured</NewConnectionStatus>' : '<NewExternalIPAddress/>'
  return { status: 200, text }
}

/** Its first service is broken, with a run of spaces that would hold up a careless pattern for days. */
const DESCRIPTION = `<?xml version="1.0"?><root><device><deviceList><device><serviceList>
<service><serviceType>${' '.repeat(50_000)}</service>
<service><serviceType>urn:schemas-upnp-org:service:WANCommonInterfaceConfig:1</serviceType><controlURL>/common</controlURL></service>
<service><serviceType>urn:schemas-upnp-org:service:WANIPConnection:1</serviceType><controlURL>/control</controlURL></service>
</serviceList></device></deviceList></device></root>`

/** Carries out an action as version 1 of the standard says, and like some routers only forwards for ever. */
function act(table: Table, body: string, leaseError: number): Answer {
  const value = (name: string): string => new RegExp(`<${name}>(.*?)</${name}>`).exec(body)?.[1] ?? ''
  const refuse = (code: number): Answer => ({
    status: 500,
    text: `<UPnPError><errorCode>${code}</errorCode><errorDescription>no</errorDescription></UPnPError>`
  })
  const key = `${value('NewProtocol').toLowerCase()} ${value('NewExternalPort')}`
  const target = `${value('NewInternalClient')}:${value('NewInternalPort')}`
  const [address = '', internal = ''] = table.get(key)?.split(':') ?? []
  if (body.includes('GetExternalIPAddress'))
    return { status: 200, text: `<NewExternalIPAddress>${OUTSIDE}</NewExternalIPAddress>` }
  if (body.includes('AddPortMapping')) {
    if (value('NewLeaseDuration') !== '0') return refuse(leaseError)
    if (table.has(key) && table.get(key) !== target) return refuse(718)
    table.set(key, target)
    return { status: 200, text: '' }
  }
  if (!table.has(key)) return refuse(714)
  if (body.includes('DeletePortMapping')) table.delete(key)
  return {
    status: 200,
    text: `<NewInternalPort>${internal}</NewInternalPort><NewInternalClient>${address}</NewInternalClient>`
  }
}
