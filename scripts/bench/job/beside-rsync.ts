/**
 * The time of a transfer with Swarm, divided by its time with rsync or ssh. The two alternate, and each side's empty
 * run is subtracted, since `beside-ssh.ts` has the fixed cost of a job. `rsync-rows.ts` lists the transfers.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { clientPath } from '../../../node/python/_client-path.ts'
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
const SERVER_PORT = 8800
const FORWARDED = '127.0.0.1:8801'

/** The commands that `Row` describes. Swarm syncs a result to the disk, so `pull` does too. */
const FUNCTIONS = `
swarm() { "$BENCH_SWARM" "$@"; }
job() { swarm run -y --ray none --cpus 1 --memory 1500MB --max-time 10m -o "$PWD/result" "$@"; }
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
const EMPTY_JOB = 'job -C empty -- true'
const EMPTY_PUSH = 'push empty && remote true'
const CLEAR = 'rm -rf ./* && mkdir empty far && echo empty > empty/README'

/** Runs a script on the requester, and resolves with its time in ms. */
type Shell = (script: string) => Promise<number>

export function benchOf(row: Row): Bench {
  return {
    measurements: [{ name: row.name, unit: 'ratio', goal: row.goal, better: 'less' }],
    missing: async () =>
      (await unavailableReason()) ||
      [SSHD, '/usr/bin/rsync', ...(row.programs ?? [])].find((file) => !existsSync(file)),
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
      const env = await environmentOf(row, benchNet, host.address)
      if (row.peerServer !== undefined) servers.push(startPeerServer(row.peerServer, benchNet, env))
      const shell = shellOf(benchNet, env)
      const provider = await benchNet.testnet.status(benchNet.providers[0]!)
      // A stranger may not keep an upload for the next job.
      if (row.isRepeat === true) await shell(`swarm own add ${provider?.peer}`)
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

async function environmentOf(row: Row, benchNet: BenchTestnet, address: string): Promise<NodeJS.ProcessEnv> {
  return {
    ...testnetEnvironment(benchNet.requester.env),
    ...(row.usesPythonClient === true && { PYTHONPATH: await clientPath(), PYTHONDONTWRITEBYTECODE: '1' }),
    BENCH_SWARM: SWARM,
    BENCH_HOST: `root@${address}`,
    FORWARDED,
    INPUTS: join(import.meta.dirname, 'inputs'),
    RSYNC_RSH: sshCommand(benchNet).join(' '),
    SIZE: String(row.size)
  }
}

/** The server gets a terminal, so that it ends with ssh. */
function startPeerServer(command: string, { requester }: BenchTestnet, env: NodeJS.ProcessEnv): ChildProcess {
  const script = `exec $RSYNC_RSH -tt -L $FORWARDED:127.0.0.1:${SERVER_PORT} $BENCH_HOST "PORT=${SERVER_PORT} ${command}"`
  const [file = '', ...args] = inNamespace(requester.namespace, ['sh', '-c', script])
  return spawn(file, args, { env, stdio: ['ignore', 'ignore', 'inherit'] })
}

function shellOf({ requester, folder }: BenchTestnet, env: NodeJS.ProcessEnv): Shell {
  const cwd = join(folder, 'transfers')
  mkdirSync(cwd)
  return async (script) => {
    const [file = '', ...args] = inNamespace(requester.namespace, ['sh', '-c', FUNCTIONS + script])
    return (await execa(file, args, { cwd, env, stdin: 'ignore', timeout: TIMEOUT_MS })).durationMs
  }
}

async function measure(
  { prepare = 'true', swarm, peer, emptySwarm = EMPTY_JOB, emptyPeer = EMPTY_PUSH, isRepeat = false }: Row,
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
    const emptySwarmMs = await timeMs(emptySwarm)
    const emptyPeerMs = await timeMs(emptyPeer)
    const text = (ms: number, emptyMs: number): string => `${ms.toFixed(0)} ms (empty ${emptyMs.toFixed(0)} ms)`
    report(`swarm ${text(swarmMs, emptySwarmMs)}, peer ${text(peerMs, emptyPeerMs)}`)
    if (pair > 0) ratios.push((swarmMs - emptySwarmMs) / Math.max(MIN_PEER_MS, peerMs - emptyPeerMs))
  }
  return ratios
}
