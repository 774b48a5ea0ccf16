/**
 * What a running job notices of changes in the network between its two members, which stand behind routers. One of them
 * sends ten pings a second and 8 Mbit/s of other data to the other. That is less than relays pass on for a pair, because a
 * relay that is full drops pings too.
 *
 * - `path_cut_s`: how long no ping comes back after the direct way was cut. Data then goes over a relay.
 * - `path_upgrade_lost_pings`: pings without an answer while the members go back to the direct way.
 * - `new_address_s`: how long no ping comes back after a member's public address has changed.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import type { LogEvent } from '../../../node/core/events/events.ts'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import type { NodePlan } from '../../../testnet/local/plan.ts'
import { cliMain, inNamespace, testnetEnvironment } from '../../../testnet/local/process.ts'
import { type Bench, type Cleanup, runCleanup } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet } from '../bench-testnet.ts'

/** Each change of a path doubles the time for which the next one is kept, so that more rounds would only wait. */
const ROUNDS = 3
/** The members have this long to find their best path, and to settle after a change. */
const SETTLE_MS = 10_000
/** A path is kept for a while after a change, before a better one is taken. */
const UPGRADE_MS = 120_000
/** A silence that has not ended by then counts as this long. */
const LONGEST_MS = 60_000

/**
 * Rank 0 answers pings and reads data. Rank 1 sends both, and prints the time of each ping and of its answer. The times
 * are those of the wall clock, which all processes here share.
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
  missing: async () => (await whyNot()) || undefined,
  run: async (report) => {
    const cleanup: Cleanup = []
    try {
      const world = await startBenchTestnet({ providers: 2, cpus: 1, memoryMib: 1024, homes: { nat: 'easy' } })
      cleanup.push(async () => await world.down())
      const pings = await Pings.start(world, cleanup)
      report('the job is running')
      return await changes(world, pings, report)
    } finally {
      await runCleanup(cleanup)
    }
  }
}

async function changes(
  { testnet, providers, events }: BenchTestnet,
  pings: Pings,
  report: (line: string) => void
): Promise<Record<string, number[]>> {
  const [a, b] = providers as [NodePlan, NodePlan]
  const taken = { path_cut_s: [] as number[], path_upgrade_lost_pings: [] as number[], new_address_s: [] as number[] }
  await sleep(SETTLE_MS)
  for (let round = 1; round <= ROUNDS; round++) {
    const cut = await pings.silenceAfter(async () => await testnet.setDirect(a, b, false))
    const lost = await pings.lostAfter(async () => {
      await testnet.setDirect(a, b, true)
      await events.until('the direct way', pings.job, areDirect, UPGRADE_MS)
    })
    const moved = await pings.silenceAfter(async () => await testnet.changeAddress(a))
    await sleep(SETTLE_MS)
    report(
      `round ${round} of ${ROUNDS}: failover to relay ${cut} s, ${lost} pings lost on return to the direct path, address change ${moved} s`
    )
    taken.path_cut_s.push(cut)
    taken.path_upgrade_lost_pings.push(lost)
    taken.new_address_s.push(moved)
  }
  return taken
}

/** Whether both members said last that they reach the other one without a relay. */
function areDirect(events: readonly LogEvent[]): true | undefined {
  const kinds = new Map(events.filter(({ event }) => event === 'network:path').map(({ peer, kind }) => [peer, kind]))
  return kinds.size === 2 && ![...kinds.values()].includes('relay') ? true : undefined
}

/** The pings of the running job. Times are seconds of the wall clock. */
class Pings {
  /** The job's id. */
  job = ''
  #sent: number[] = []
  /** When each answered ping was sent, and when its answer came. */
  #answers: Array<{ sent: number; at: number }> = []

  /** Starts the job, and resolves with the first answer. */
  static async start(world: BenchTestnet, cleanup: Cleanup): Promise<Pings> {
    const pings = new Pings()
    const dir = join(world.folder, 'program')
    mkdirSync(dir)
    writeFileSync(join(dir, 'main.py'), PROGRAM)
    const flags = ['--nodes', '2', '--per-node', '--cpus', '1', '--memory', '512MB', '-y']
    const files = ['--output', join(world.folder, 'results'), '--working-dir', dir]
    const argv = [process.execPath, cliMain, 'run', ...flags, ...files, '--', 'python', 'main.py']
    const [file = '', ...args] = inNamespace(world.requester.namespace, argv)
    const env = testnetEnvironment(world.requester.env)
    const job = spawn(file, args, { env, stdio: ['ignore', 'pipe', 'pipe'] })
    cleanup.push(async () => await end(job))
    const last: string[] = []
    const answered = Promise.withResolvers<void>()
    for (const input of [job.stdout, job.stderr]) {
      createInterface({ input }).on('line', (line) => {
        last.push(line)
        last.splice(0, last.length - 10)
        pings.job ||= /^job (j-[0-9a-f]+)$/.exec(line)?.[1] ?? ''
        if (pings.#take(line.replace(/^\[\S+\] +/, ''))) answered.resolve()
      })
    }
    job.once('exit', () => answered.reject(new Error(`the job ended early:\n${last.join('\n')}`)))
    await answered.promise
    return pings
  }

  /** Makes a change, and resolves with the longest time without an answer in the time after it. */
  async silenceAfter(change: () => Promise<unknown>): Promise<number> {
    const from = Date.now() / 1000
    await change()
    await sleep(SETTLE_MS)
    while ((Date.now() / 1000 - this.#lastAnswerAt()) * 1000 > SETTLE_MS / 2) {
      if ((Date.now() / 1000 - from) * 1000 > LONGEST_MS) return LONGEST_MS / 1000
      await sleep(100)
    }
    const times = [from, ...this.#answers.map(({ at }) => at).filter((at) => at > from)]
    return Number(Math.max(...times.map((at, index) => at - (times[index - 1] ?? at))).toFixed(2))
  }

  /** Makes a change, and resolves with the number of later pings that had no answer. */
  async lostAfter(change: () => Promise<unknown>): Promise<number> {
    const from = Date.now() / 1000
    await change()
    await sleep(SETTLE_MS)
    // The last ones may still be answered.
    const until = Date.now() / 1000 - 2
    const within = (at: number): boolean => at > from && at < until
    return this.#sent.filter(within).length - this.#answers.filter(({ sent }) => within(sent)).length
  }

  #lastAnswerAt(): number {
    return this.#answers.at(-1)?.at ?? 0
  }

  /** Reads a line of the job's log. Returns whether it was an answer. */
  #take(line: string): boolean {
    const [kind, first, second] = line.split(' ')
    if (kind === 'ping') this.#sent.push(Number(first))
    if (kind === 'answer') this.#answers.push({ sent: Number(first), at: Number(second) })
    return kind === 'answer'
  }
}

/** Ends the job as Ctrl+C does. */
async function end(job: ChildProcess): Promise<void> {
  if (job.exitCode !== null || job.signalCode !== null) return
  const ended = once(job, 'exit')
  const kill = setTimeout(() => job.kill('SIGKILL'), 20_000)
  job.kill('SIGINT')
  await ended
  clearTimeout(kill)
}
