/**
 * The time of a transfer with Swarm, divided by its time with rsync or ssh. The two alternate, and each side's empty
 * run is subtracted, since `beside-ssh.ts` has the fixed cost of a job. `rsync-rows.ts` lists the transfers.
 */
import type { ChildProcess } from 'node:child_process'
import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { inNamespace, SWARM, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, waitUntilIdle } from '../bench-testnet.ts'
import { SSHD, sshCommand, startSshServers } from '../ssh.ts'
import type { Row } from './rsync-rows.ts'

const PAIRS = 3
const TIMEOUT_MS = 600_000
const IDLE_TIMEOUT_MS = 5000
/** The peer's time without its empty run can be lost in the noise. */
const MIN_PEER_MS = 10

/** The commands that `Row` describes. Swarm syncs a result to the disk, so `pull` does too. */
const FUNCTIONS = `
job() { "$BENCH_SWARM" run -y --ray none --cpus 1 --memory 1500MB --max-time 10m -o "$PWD/result" "$@"; }
remote() { $RSYNC_RSH "$BENCH_HOST" "cd '$PWD/far' && $1"; }
push() { rsync -a "$1" "$BENCH_HOST:$PWD/far/"; }
pull() { rsync -a --fsync "$BENCH_HOST:$PWD/far/$1" .; }
small_files() { python3 -c '
import os, sys
for index in range(int(sys.argv[2])):
    folder = f"{sys.argv[1]}/{index // 500}"
    os.makedirs(folder, exist_ok=True)
    with open(f"{folder}/{index}.bin", "wb") as file: file.write(os.urandom(2000))' "$@"; }
NOISE='openssl enc -aes-128-ctr -K $(openssl rand -hex 16) -iv 00 < /dev/zero 2> /dev/null | head -c'
`
const CLEAR = 'rm -rf ./* && mkdir empty far && echo empty > empty/README'

/** Runs a script on the requester, and resolves with its time in ms. */
type Shell = (script: string) => Promise<number>

export function benchOf(row: Row): Bench {
  return {
    measurements: [{ name: row.name, unit: 'ratio', goal: row.goal, better: 'less' }],
    missing: async () =>
      (await unavailableReason()) ||
      ([SSHD, '/usr/bin/rsync'].every(existsSync) ? undefined : 'openssh-server and rsync'),
    run: async (report) => {
      await using cleanup = new AsyncDisposableStack()
      const benchNet = await startNetwork(row)
      cleanup.defer(benchNet.down)
      const servers: ChildProcess[] = []
      cleanup.defer(() => {
        for (const server of servers) server.kill()
      })
      // Nothing reaches a provider behind NAT, so there the server runs on the public node, which is as far away.
      const host = benchNet.testnet.nodes.find(({ role }) => role === 'meeting-point') ?? benchNet.providers[0]!
      await startSshServers({ ...benchNet, providers: [host] }, servers, { isPinned: false })
      const shell = shellOf(row, benchNet, host.address)
      const provider = await benchNet.testnet.status(benchNet.providers[0]!)
      // A stranger may not keep an upload for the next job.
      if (row.isRepeat === true) await shell(`"$BENCH_SWARM" own add ${provider?.peer}`)
      return { [row.name]: await measure(row, benchNet, shell, report) }
    }
  }
}

async function startNetwork({ roundTripMs }: Row): Promise<BenchTestnet> {
  const machines = { providers: 1, cpus: 2, memoryMib: 4000 }
  if (roundTripMs === undefined) return await startBenchTestnet(machines)
  return await startBenchTestnet({
    ...machines,
    homes: { nat: 'easy', meetingPoints: 1, delayMs: () => roundTripMs / 2 }
  })
}

function shellOf({ size }: Row, benchNet: BenchTestnet, address: string): Shell {
  const { requester, folder } = benchNet
  const cwd = join(folder, 'transfers')
  mkdirSync(cwd)
  const env = {
    ...testnetEnvironment(requester.env),
    BENCH_SWARM: SWARM,
    BENCH_HOST: `root@${address}`,
    RSYNC_RSH: sshCommand(benchNet).join(' '),
    SIZE: String(size)
  }
  return async (script) => {
    const [file = '', ...args] = inNamespace(requester.namespace, ['sh', '-c', FUNCTIONS + script])
    return (await execa(file, args, { cwd, env, stdin: 'ignore', timeout: TIMEOUT_MS })).durationMs
  }
}

async function measure(
  { prepare = 'true', swarm, peer, emptyPeer = 'push empty && remote true', isRepeat = false }: Row,
  benchNet: BenchTestnet,
  shell: Shell,
  report: (line: string) => void
): Promise<number[]> {
  const timeMs = async (script: string): Promise<number> => {
    await waitUntilIdle(benchNet, AbortSignal.timeout(IDLE_TIMEOUT_MS)).catch(() => {})
    return await shell(script)
  }
  const ratios: number[] = []
  // The first pair warms up.
  for (let pair = 0; pair <= PAIRS; pair++) {
    if (pair === 0 || !isRepeat) await shell(`${CLEAR} && ${prepare} && sync`)
    const swarmMs = await timeMs(swarm)
    const peerMs = await timeMs(peer)
    const emptySwarmMs = await timeMs('job -C empty -- true')
    const emptyPeerMs = await timeMs(emptyPeer)
    const text = (ms: number, emptyMs: number): string => `${ms.toFixed(0)} ms (empty ${emptyMs.toFixed(0)} ms)`
    report(`swarm ${text(swarmMs, emptySwarmMs)}, peer ${text(peerMs, emptyPeerMs)}`)
    if (pair > 0) ratios.push((swarmMs - emptySwarmMs) / Math.max(MIN_PEER_MS, peerMs - emptyPeerMs))
  }
  return ratios
}
