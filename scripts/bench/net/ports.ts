/**
 * What a forwarded port carries, over what a plain libp2p stream between the same two nodes carries on a line as homes have it.
 * Both nodes, the program in the job and its user are processes of their own. The two ways take turns.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import { createHomes } from '../../../testnet/local/homes.ts'
import type { Place } from '../../../testnet/local/network.ts'
import { inNamespace } from '../../../testnet/local/process.ts'
import { type Bench, type Cleanup, runCleanup } from '../bench.ts'
import type { PortReply, PortRequest } from './port-endpoint.ts'

const BYTES = 32 * 2 ** 20
const ROUNDS = 9
const LINE_MBITS = 100
const ENDPOINT = fileURLToPath(new URL('./port-endpoint.ts', import.meta.url))

/** A machine, with its address and how to start a program there. */
interface Host {
  address: string
  inside: (argv: string[]) => string[]
}

async function ask(child: ChildProcess, request: PortRequest): Promise<PortReply> {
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

/** The throughput of a port, over that of a stream, once for each round. */
async function compare(
  [there, here]: [Host, Host],
  report: (line: string) => void,
  cleanup: Cleanup
): Promise<number[]> {
  const provider = startEndpoint(there, cleanup)
  const program = startEndpoint(there, cleanup)
  const requester = startEndpoint(here, cleanup)
  const user = startEndpoint(here, cleanup)
  const network = `bench-${process.pid}`
  const { self = '', addrs = [] } = await ask(provider, { do: 'start', network, address: there.address })
  await ask(requester, { do: 'start', network, address: here.address })
  await ask(provider, { do: 'provide', bytes: BYTES })
  const { port: to = 0 } = await ask(program, { do: 'program', bytes: BYTES })
  const { port = 0 } = await ask(requester, { do: 'forward', provider: self, addrs, port: to })
  const ratios: number[] = []
  for (let round = 0; round <= ROUNDS; round++) {
    const { ms: streamMs = NaN } = await ask(requester, { do: 'readStream', provider: self })
    const { ms: portMs = NaN } = await ask(user, { do: 'readPort', port, bytes: BYTES })
    // The first round compiles the code.
    if (round === 0) continue
    ratios.push(streamMs / portMs)
    const mib = (ms: number): string => `${Math.round(BYTES / 2 ** 20 / (ms / 1000))} MiB/s`
    report(`stream ${mib(streamMs)}, port ${mib(portMs)}`)
  }
  return ratios
}

export const bench: Bench = {
  measurements: [{ name: 'port_over_stream_line', unit: '', goal: 0.95, better: 'more' }],
  missing: async () => (await whyNot()) || undefined,
  async run(report) {
    const cleanup: Cleanup = []
    try {
      const network = await createHomes({ homes: [], publicNodes: 2, rateMbits: LINE_MBITS })
      cleanup.push(() => network.remove())
      const hostOf = ({ namespace, address }: Place): Host => ({
        address,
        inside: (argv) => inNamespace(namespace, argv)
      })
      const [there, here] = network.publicNodes as [Place, Place]
      return { port_over_stream_line: await compare([hostOf(there), hostOf(here)], report, cleanup) }
    } finally {
      await runCleanup(cleanup)
    }
  }
}
