/** For tests: a process with the network of one lease, whose methods its parent calls over IPC. Arguments: owner, stateDir. */
import { type ChildProcess, spawn } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import type { TunnelPeerSpec } from '../../../protocol/effects.ts'
import type { Endpoint, UdpReach } from '../../../protocol/messages/messages.ts'
import { type DatagramPort, datagramPort } from '../../network/paths/datagram-port.ts'
import { StunServer } from '../../network/paths/stun-server.ts'
import { namesOf } from '../../machine/privileged/names.ts'
import { createPrivileged } from '../../machine/privileged/privileged.ts'
import { ownAddresses } from '../../network/wireguard/endpoints.ts'
import { MeshPorts } from '../../network/wireguard/ports.ts'
import { LeaseNetwork } from './parts/network.ts'
import { jobName } from './names.ts'

/** How a member is made. */
export interface MemberOptions {
  stunServers: Endpoint[]
  /** This member's port at a relay. */
  relay?: Endpoint
  /** What UDP can do there. */
  udp?: UdpReach
  /** The probe socket does not open, so pings are neither sent nor answered. */
  lacksProbes?: boolean
}

const JOB = 'j-0123456789abcdef'
const [owner = '', stateDir = ''] = process.argv.slice(2)
const privileged = createPrivileged({ owner, stateDir })
const ups = new Map<string, PromiseWithResolvers<number>>()
const openedAt = new Map<string, number>()
let network: LeaseNetwork | undefined
let name = ''
let self = ''

function up(peer: string): PromiseWithResolvers<number> {
  const known = ups.get(peer) ?? Promise.withResolvers<number>()
  ups.set(peer, known)
  known.promise.catch(() => {})
  return known
}

/** Calls that wait until a peer is reached in a certain way. */
const waiting = new Set<() => void>()

const lease = { lease: `${JOB}/1`, epoch: 1 }

const methods = {
  startStunServer: async () => (await StunServer.start(0))?.port,

  /** Two ports that pass on to each other what two members send there. */
  relay: async () => {
    const sides = [await openSocket(), await openSocket()]
    sides.forEach(({ port }, index) => {
      port.listen((bytes, from) => {
        const own = sides[index]
        const other = sides[1 - index]
        if (own !== undefined) own.member = from
        if (other?.member !== undefined) other.port.send(Buffer.from(bytes), other.member)
      })
    })
    return sides.map(({ number }) => number)
  },

  make: async (peer: string, options: MemberOptions) => {
    self = peer
    name = jobName(self, JOB, 1)
    const failing = { ...privileged, openPaths: () => Promise.reject(new Error('the probe socket does not open')) }
    network = new LeaseNetwork({
      self,
      job: JOB,
      name,
      privileged: options.lacksProbes === true ? failing : privileged,
      ports: new MeshPorts(),
      meshAddresses: () => ownAddresses(),
      natTraversal: {
        stunServers: () => options.stunServers,
        udp: () => options.udp ?? '',
        tunnelRelays: () => (options.relay === undefined ? [] : [{ peer: 'relay', rttUs: 0, ...options.relay }]),
        relayJoiner: () => async (relay, _, port) => {
          return { ...relay, bind: () => port.send(Buffer.from('bind'), relay), close: () => {} }
        }
      },
      signal: new AbortController().signal,
      onUp: (other) => up(other).resolve(performance.now() - (openedAt.get(other) ?? 0)),
      onPairs: () => waiting.forEach((look) => look()),
      onApart: (other, reason) => up(other).reject(new Error(`no path: ${reason}`)),
      onFailed: (error) => void process.stderr.write(`${error.stack}\n`)
    })
    return await network.make()
  },

  join: async (members: Array<{ peer: string; index: number; name: string }>) =>
    await network?.join({ type: 'joinMesh', ...lease, self, members, head: '', commit: new Uint8Array(1) }),

  open: async (peer: TunnelPeerSpec) => {
    openedAt.set(peer.peer, performance.now())
    await network?.open({ type: 'openTunnel', ...lease, peer })
  },

  up: async (peer: string) => await up(peer).promise,
  pairs: async () => network?.pairs(),

  /** Resolves once the path to a peer is of this kind. */
  uses: async (peer: string, kind: string) => {
    const used = Promise.withResolvers<void>()
    const look = (): void => {
      const pair = network?.pairs().find((one) => one.peer === peer)
      if (pair?.candidates[pair.used ?? -1]?.kind === kind) used.resolve()
    }
    waiting.add(look)
    look()
    await used.promise
  },

  beginPings: async (address: string, everyMs: number) => await beginPings(address, everyMs),
  answers: async (count: number) => await ask(`more ${count}`),
  endPings: async () => {
    const answer = (await ask('end')) as { sent: number; lost: number }
    pinger?.kill('SIGKILL')
    return answer
  },

  end: async () => {
    pinger?.kill('SIGKILL')
    echo?.kill('SIGKILL')
    await network?.stop()
    if (name !== '') await privileged.destroy(name)
    network?.release()
    await privileged.keepReady(0)
  }
} as Record<string, (...args: unknown[]) => Promise<unknown>>

interface Side {
  port: DatagramPort
  number: number
  /** From where its member's last datagram came. */
  member?: Endpoint
}

async function openSocket(): Promise<Side> {
  const socket = createSocket('udp4')
  socket.bind(0)
  await once(socket, 'listening')
  return { port: datagramPort(socket), number: socket.address().port }
}

/** Answers each datagram, in the job's namespace. Every member runs one, and says when it does. */
const ECHO = `const d = require('node:dgram').createSocket('udp4')
d.on('message', (m, r) => d.send(m, r.port, r.address)); d.bind(7000, () => process.send('up'))`

/**
 * Sends numbered datagrams, and tells how many were answered, and how long there was no answer at most. Of a pause in which
 * this process itself stood still, only a second counts. At the end it waits for answers that are still under way.
 */
const PINGER = `const d = require('node:dgram').createSocket('udp4')
const [address, everyMs] = process.argv.slice(1); const open = new Set()
let sent = 0, got = 0, wanted = Infinity, silent = 0, longest = 0, tickedAt = Date.now(), isEnding = false
const tell = () => process.send({ sent, lost: open.size })
const more = () => { if (got < wanted) return; wanted = Infinity; process.send(longest); longest = 0 }
d.on('message', (m) => {
  if (!open.delete(String(m))) return
  got++; longest = Math.max(longest, silent); silent = 0
  if (!isEnding) more()
  else if (open.size === 0) tell()
})
const timer = setInterval(() => {
  silent += Math.min(Date.now() - tickedAt, 1000); tickedAt = Date.now()
  open.add(String(++sent)); d.send(String(sent), 7000, address, () => {})
}, Number(everyMs))
process.on('message', (text) => {
  if (text !== 'end') { wanted = got + Number(text.split(' ')[1]); return more() }
  clearInterval(timer); isEnding = true
  if (open.size === 0) tell()
  else setTimeout(tell, 30000)
})`

let echo: ChildProcess | undefined
let pinger: ChildProcess | undefined

function inJob(script: string, args: string[]): ChildProcess {
  const { namespacePath } = namesOf(owner, name, stateDir)
  return spawn('nsenter', [`--net=${namespacePath}`, process.execPath, '-e', script, ...args], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc']
  })
}

async function beginPings(address: string, everyMs: number): Promise<void> {
  pinger = inJob(PINGER, [address, String(everyMs)])
  await ask('more 1')
}

function ask(text: string): Promise<unknown> {
  return new Promise((resolve) => {
    pinger?.once('message', resolve)
    pinger?.send(text)
  })
}

process.on('disconnect', () => process.exit(0))
process.on('message', (message) => void answer(message as { id: number; verb: string; args: unknown[] }))

async function answer({ id, verb, args }: { id: number; verb: string; args: unknown[] }): Promise<void> {
  try {
    const value = await methods[verb]?.(...args)
    if (verb === 'make') {
      echo = inJob(ECHO, [])
      await once(echo, 'message')
    }
    process.send?.({ id, value })
  } catch (error) {
    process.send?.({ id, error: String(error) })
  }
}
