/**
 * Measures how network changes affect a running job whose two members are behind NAT. One member sends the other ten
 * pings a second and 8 Mbit/s of other data. That is below a relay's per-pair bandwidth limit, because a saturated
 * relay drops pings too.
 * - `path_cut_s`: the outage after the direct path is cut, until traffic fails over to a relay.
 * - `path_upgrade_lost_pings`: the pings lost while the members switch back to the direct path.
 * - `new_address_s`: the outage after a member's public address changes.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import type { LogEvent } from '../../../node/core/events/events.ts'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import type { NodePlan } from '../../../testnet/local/plan.ts'
import { cliMain, inNamespace, testnetEnvironment } from '../../../testnet/local/process.ts'
import { type Bench, type Cleanup, runCleanup } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet } from '../bench-testnet.ts'

/** Each path change doubles the hold-down time before the next switch, so more rounds would mostly wait. */
const ROUNDS = 3
/** The members have this long to find their best path, and to settle after a change. */
const SETTLE_MS = 10_000
/**
 * The timeout for switching back to the direct path. After a change, a path is held for a while before a better one is
 * used.
 */
const UPGRADE_TIMEOUT_MS = 120_000
/** Longer outages are capped at this value. */
const MAX_OUTAGE_MS = 60_000

/**
 * Rank 0 replies to pings and reads data. Rank 1 sends both, and prints the time of each ping and of its reply, on the
 * wall clock that all processes here share.
 */
const PROGRAM = `
import os, socket, threading, time
ips = os.environ['SWARM_NODE_IPS'].split(',')

# Two threads that print at the same moment would mix their lines, and a ping would look lost.
def say(*words): os.write(1, (' '.join(words) + '\\n').encode())

if os.environ['SWARM_NODE_RANK'] == '0':
    def read():
        server = socket.create_server((ips[0], 20201))
        while True:
            stream = server.accept()[0]
            while stream.recv(65536): pass
    threading.Thread(target=read, daemon=True).start()
    pings = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    pings.bind((ips[0], 20200))
    while True:
        data, sender = pings.recvfrom(100)
        pings.sendto(data, sender)

def load():
    while True:
        try:
            stream = socket.create_connection((ips[0], 20201))
            while True:
                stream.sendall(bytes(20_000))
                time.sleep(0.02)
        except OSError:
            time.sleep(0.1)

def answers():
    while True:
        try: say('answer', pings.recv(100).decode(), str(time.time()))
        except OSError: pass  # The other one does not listen yet.

pings = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
pings.connect((ips[0], 20200))
threading.Thread(target=load, daemon=True).start()
threading.Thread(target=answers, daemon=True).start()
while True:
    now = str(time.time())
    try: pings.send(now.encode())
    except OSError: pass
    say('ping', now)
    time.sleep(0.1)
`

export const bench: Bench = {
  measurements: [
    { name: 'path_cut_s', unit: 's', goal: 5, better: 'less', pick: (runs) => Math.max(...runs) },
    { name: 'path_upgrade_lost_pings', unit: 'pings', goal: 0, better: 'less', pick: (runs) => Math.max(...runs) },
    { name: 'new_address_s', unit: 's', goal: 3, better: 'less', pick: (runs) => Math.max(...runs) }
  ],
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => {
    const cleanup: Cleanup = []
    try {
      const benchNet = await startBenchTestnet({ providers: 2, cpus: 1, memoryMib: 1024, homes: { nat: 'easy' } })
      cleanup.push(async () => await benchNet.down())
      const pings = await Pings.start(benchNet, cleanup)
      report('the job is running')
      return await measureChanges(benchNet, pings, report)
    } finally {
      await runCleanup(cleanup)
    }
  }
}

async function measureChanges(
  { testnet, providers, events }: BenchTestnet,
  pings: Pings,
  report: (line: string) => void
): Promise<Record<string, number[]>> {
  const [a, b] = providers as [NodePlan, NodePlan]
  const runs = { path_cut_s: [] as number[], path_upgrade_lost_pings: [] as number[], new_address_s: [] as number[] }
  await sleep(SETTLE_MS)
  for (let round = 1; round <= ROUNDS; round++) {
    const failoverS = await pings.outageAfter(async () => await testnet.setDirect(a, b, false))
    const lostPings = await pings.lostAfter(async () => {
      await testnet.setDirect(a, b, true)
      await events.until('the direct way', pings.job, areDirect, UPGRADE_TIMEOUT_MS)
    })
    const addressChangeS = await pings.outageAfter(async () => await testnet.changeAddress(a))
    await sleep(SETTLE_MS)
    report(
      `round ${round} of ${ROUNDS}: failover to relay ${failoverS} s, ${lostPings} pings lost on return to the direct path, address change ${addressChangeS} s`
    )
    runs.path_cut_s.push(failoverS)
    runs.path_upgrade_lost_pings.push(lostPings)
    runs.new_address_s.push(addressChangeS)
  }
  return runs
}

/** Whether both members last reported a direct path, with no relay. */
function areDirect(events: readonly LogEvent[]): true | undefined {
  const kinds = new Map(events.filter(({ event }) => event === 'network:path').map(({ peer, kind }) => [peer, kind]))
  return kinds.size === 2 && ![...kinds.values()].includes('relay') ? true : undefined
}

/** Tracks the running job's pings. Times are wall-clock seconds. */
class Pings {
  /** The job's id. */
  job = ''
  #sent: number[] = []
  /** When each answered ping was sent, and when its reply arrived. */
  #replies: Array<{ sent: number; at: number }> = []

  /** Starts the job, and resolves after the first reply. */
  static async start(benchNet: BenchTestnet, cleanup: Cleanup): Promise<Pings> {
    const pings = new Pings()
    const dir = join(benchNet.folder, 'program')
    mkdirSync(dir)
    writeFileSync(join(dir, 'main.py'), PROGRAM)
    const flags = ['--nodes', '2', '--per-node', '--cpus', '1', '--memory', '512MB', '-y']
    const files = ['--output', join(benchNet.folder, 'results'), '--working-dir', dir]
    const argv = [process.execPath, cliMain, 'run', ...flags, ...files, '--', 'python', 'main.py']
    const [file = '', ...args] = inNamespace(benchNet.requester.namespace, argv)
    const env = testnetEnvironment(benchNet.requester.env)
    const job = spawn(file, args, { env, stdio: ['ignore', 'pipe', 'pipe'] })
    cleanup.push(async () => await interruptJob(job))
    const recentLines: string[] = []
    const firstReply = Promise.withResolvers<void>()
    for (const input of [job.stdout, job.stderr]) {
      createInterface({ input }).on('line', (line) => {
        recentLines.push(line)
        recentLines.splice(0, recentLines.length - 10)
        pings.job ||= /^job (j-[0-9a-f]+)$/.exec(line)?.[1] ?? ''
        if (pings.#parseLine(line.replace(/^\[\S+\] +/, ''))) firstReply.resolve()
      })
    }
    job.once('exit', () => firstReply.reject(new Error(`the job ended early:\n${recentLines.join('\n')}`)))
    await firstReply.promise
    return pings
  }

  /** Applies a change, and resolves with the longest gap between replies after it, in seconds. */
  async outageAfter(change: () => Promise<unknown>): Promise<number> {
    const from = Date.now() / 1000
    await change()
    await sleep(SETTLE_MS)
    while ((Date.now() / 1000 - this.#lastReplyAt()) * 1000 > SETTLE_MS / 2) {
      if ((Date.now() / 1000 - from) * 1000 > MAX_OUTAGE_MS) return MAX_OUTAGE_MS / 1000
      await sleep(100)
    }
    const times = [from, ...this.#replies.map(({ at }) => at).filter((at) => at > from)]
    return Number(Math.max(...times.map((at, index) => at - (times[index - 1] ?? at))).toFixed(2))
  }

  /** Applies a change, and resolves with the number of pings lost after it. */
  async lostAfter(change: () => Promise<unknown>): Promise<number> {
    const from = Date.now() / 1000
    await change()
    await sleep(SETTLE_MS)
    // Exclude the most recent pings, whose replies may still be in flight.
    const until = Date.now() / 1000 - 2
    const within = (at: number): boolean => at > from && at < until
    return this.#sent.filter(within).length - this.#replies.filter(({ sent }) => within(sent)).length
  }

  #lastReplyAt(): number {
    return this.#replies.at(-1)?.at ?? 0
  }

  /** Parses a line of the job's log. Returns whether it reports a reply. */
  #parseLine(line: string): boolean {
    const [kind, first, second] = line.split(' ')
    if (kind === 'ping') this.#sent.push(Number(first))
    if (kind === 'answer') this.#replies.push({ sent: Number(first), at: Number(second) })
    return kind === 'answer'
  }
}

/** Ends the job as Ctrl+C does. */
async function interruptJob(job: ChildProcess): Promise<void> {
  if (job.exitCode !== null || job.signalCode !== null) return
  const ended = once(job, 'exit')
  const kill = setTimeout(() => job.kill('SIGKILL'), 20_000)
  job.kill('SIGINT')
  await ended
  clearTimeout(kill)
}
