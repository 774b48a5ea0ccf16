/**
 * `dev_save_ms_p50` and `dev_save_ms_p95`: the file sync latency of `swarm dev` in a project of 5,000 files. It is the
 * time from saving a file until a program in the session confirms that it has read the new content, minus the
 * round-trip time to that program in the same round.
 */
import { mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { execa } from 'execa'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { cliMain, inNamespace, testnetEnvironment } from '../../../testnet/local/process.ts'
import { type Bench, quantile } from '../bench.ts'
import { startBenchTestnet } from '../bench-testnet.ts'

const FOLDERS = 100
const FILES_PER_FOLDER = 50
const ROUNDS = 40
const PAUSE_MS = 300
const TIMEOUT_MS = 600_000

/** Echoes each input line as soon as the watched file contains that line. */
const PROGRAM = `import pathlib, sys, time
for line in sys.stdin:
    while pathlib.Path("0/0.txt").read_text() != line:
        time.sleep(0.002)
    print(line, end="", flush=True)
`

export const bench: Bench = {
  measurements: [
    { name: 'dev_save_ms_p50', unit: 'ms', goal: 300, better: 'less' },
    { name: 'dev_save_ms_p95', unit: 'ms', goal: 300, better: 'less', pick: (runs) => quantile(runs, 0.95) }
  ],
  missing: async () => {
    if ((await findEnvironment()) === undefined) return 'the managed Python environment: npm run setup'
    return (await unavailableReason()) || undefined
  },
  run: async (report) => {
    const benchNet = await startBenchTestnet({ providers: 1, cpus: 1, memoryMib: 1024 })
    try {
      const cwd = join(benchNet.folder, 'project')
      for (let folder = 0; folder < FOLDERS; folder++) {
        mkdirSync(join(cwd, String(folder)), { recursive: true })
        for (let at = 0; at < FILES_PER_FOLDER; at++) writeFileSync(join(cwd, `${folder}/${at}.txt`), `${at}\n`)
      }
      const dev = (...devArgs: string[]) => {
        const [file = '', ...args] = inNamespace(benchNet.requester.namespace, [
          process.execPath,
          cliMain,
          'dev',
          ...devArgs
        ])
        const env = testnetEnvironment(benchNet.requester.env)
        return execa(file, args, { cwd, env, extendEnv: false, timeout: TIMEOUT_MS, reject: false })
      }
      const session = dev('--ray', 'none', '--memory', '800MB', '--', 'python', '-c', PROGRAM)
      const lines = session.iterable()
      const timeEcho = async (text: string): Promise<number> => {
        const startMs = performance.now()
        session.stdin.write(text)
        if ((await lines.next()).done === true) throw new Error(`swarm dev failed: ${(await session).stderr}`)
        return performance.now() - startMs
      }
      await timeEcho('0\n')
      const file = join(cwd, '0/0.txt')
      const runs = [] as number[]
      for (let round = 1; round <= ROUNDS; round++) {
        await sleep(PAUSE_MS)
        // Alternate between the two ways in which editors save: in place, and by renaming a new file.
        writeFileSync(round % 2 === 0 ? file : `${file}.new`, `${round}\n`)
        if (round % 2 === 1) renameSync(`${file}.new`, file)
        const savedMs = await timeEcho(`${round}\n`)
        const roundTripMs = await timeEcho(`${round}\n`)
        report(`save ${round} of ${ROUNDS}: ${savedMs.toFixed(0)} ms, round trip ${roundTripMs.toFixed(0)} ms`)
        runs.push(savedMs - roundTripMs)
      }
      session.stdin.end()
      await dev('stop')
      return { dev_save_ms_p50: runs, dev_save_ms_p95: runs }
    } finally {
      await benchNet.down()
    }
  }
}
