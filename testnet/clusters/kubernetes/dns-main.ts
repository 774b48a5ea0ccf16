/** A substitute for CoreDNS, which Debian does not package. It resolves headless Services to their ready endpoints. */
import { createSocket } from 'node:dgram'
import { decode, encode, RECURSION_AVAILABLE } from 'dns-packet'
import { run } from '../../rootless/command.ts'

const NXDOMAIN = 3
const READY_ADDRESSES_JSONPATH = 'jsonpath={.items[*].endpoints[?(@.conditions.ready==true)].addresses[0]}'

async function addressesOf(name: string): Promise<string[]> {
  const [, service, namespace] = /^([\w-]+)\.([\w-]+)\.svc\.cluster\.local$/.exec(name) ?? []
  if (service === undefined || namespace === undefined) return []
  const selector = `kubernetes.io/service-name=${service}`
  const { stdout } = await run([
    'kubectl',
    'get',
    'endpointslices',
    '-n',
    namespace,
    '-l',
    selector,
    '-o',
    READY_ADDRESSES_JSONPATH
  ])
  return stdout.split(' ').filter(Boolean)
}

async function resolveQuery(query: Buffer): Promise<Buffer> {
  const { id, questions = [] } = decode(query)
  const { name = '', type } = questions[0] ?? {}
  const addresses = type === 'A' ? await addressesOf(name) : []
  const answers = addresses.map((data) => ({ type: 'A' as const, name, ttl: 0, data }))
  const flags = RECURSION_AVAILABLE | (type === 'A' && answers.length === 0 ? NXDOMAIN : 0)
  return encode({ type: 'response', id, flags, questions, answers })
}

const socket = createSocket('udp4', (query, { port, address }) => {
  resolveQuery(query).then((response) => socket.send(response, port, address), console.error)
}).bind(53, process.env['NODE_IP'])
