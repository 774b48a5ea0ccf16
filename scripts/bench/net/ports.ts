/**
 * The throughput of a forwarded port, divided by that of a plain libp2p stream between the same two nodes, on a link
 * with typical home bandwidth. Both nodes, the job's program and its client are separate processes. The two transports
 * are measured alternately.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { createHomes } from '../../../testnet/local/homes.ts'
import type { NetworkHost } from '../../../testnet/local/network.ts'
import { inNamespace } from '../../../testnet/local/process.ts'
import { type Bench, type Cleanup, runCleanup } from '../bench.ts'
import type { PortReply, PortRequest } from './port-endpoint.ts'

const BYTES = 32 * 2 ** 20
const ROUNDS = 9
const LINK_MBITS = 100
const ENDPOINT = fileURLToPath(new URL('./port-endpoint.ts', import.meta.url))

/** A host's address, and a function that wraps a command so that it runs on that host. */
interface Host {
  address: string
  inside: (argv: string[]) => string[]
}

async function sendRequest(child: ChildProcess, request: PortRequest): Promise<PortReply> {
  child.send(request)
  const [reply] = (await once(child, 'message')) as [PortReply]
  if (reply.error !== undefined) throw new Error(`${request.do}: ${reply.error}`)
  return reply
}

function startEndpoint({ inside }: Host, cleanup: Cleanup): ChildProcess {
  const [file = '', ...args] = inside([process.execPath, ENDPOINT])
  const child = spawn(file, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
  cleanup.push(() => void child.kill())
  return child
}

/** The port's throughput divided by the stream's, for each round. */
async function compare(
  [providerHost, requesterHost]: [Host, Host],
  report: (line: string) => void,
  cleanup: Cleanup
): Promise<number[]> {
  const provider = startEndpoint(providerHost, cleanup)
  const program = startEndpoint(providerHost, cleanup)
  const requester = startEndpoint(requesterHost, cleanup)
  const client = startEndpoint(requesterHost, cleanup)
  const network = `bench-${process.pid}`
  const { self = '', addrs = [] } = await sendRequest(provider, { do: 'start', network, address: providerHost.address })
  await sendRequest(requester, { do: 'start', network, address: requesterHost.address })
  await sendRequest(provider, { do: 'provide', bytes: BYTES })
  const { port: programPort = 0 } = await sendRequest(program, { do: 'program', bytes: BYTES })
  const { port = 0 } = await sendRequest(requester, { do: 'forward', provider: self, addrs, port: programPort })
  const ratios: number[] = []
  for (let round = 0; round <= ROUNDS; round++) {
    const { ms: streamMs = NaN } = await sendRequest(requester, { do: 'readStream', provider: self })
    const { ms: portMs = NaN } = await sendRequest(client, { do: 'readPort', port, bytes: BYTES })
    // The first round is a JIT warm-up.
    if (round === 0) continue
    ratios.push(streamMs / portMs)
    const mib = (ms: number): string => `${Math.round(BYTES / 2 ** 20 / (ms / 1000))} MiB/s`
    report(`stream ${mib(streamMs)}, port ${mib(portMs)}`)
  }
  return ratios
}

export const bench: Bench = {
  measurements: [{ name: 'port_over_stream_line', unit: '', goal: 0.95, better: 'more' }],
  missing: async () => (await unavailableReason()) || undefined,
  async run(report) {
    const cleanup: Cleanup = []
    try {
      const network = await createHomes({ homes: [], publicNodes: 2, rateMbits: LINK_MBITS })
      cleanup.push(() => network.remove())
      const hostOf = ({ namespace, address }: NetworkHost): Host => ({
        address,
        inside: (argv) => inNamespace(namespace, argv)
      })
      const [providerHost, requesterHost] = network.publicNodes as [NetworkHost, NetworkHost]
      return { port_over_stream_line: await compare([hostOf(providerHost), hostOf(requesterHost)], report, cleanup) }
    } finally {
      await runCleanup(cleanup)
    }
  }
}
