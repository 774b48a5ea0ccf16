/**
 * `dev_save_ms_p50` and `dev_save_ms_p95`: from saving one of 5,000 files until a program in the session of `swarm dev` has
 * read the new text and its answer is back, less the round trip of a line to that program in the same round.
 */
import { mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { execa } from 'execa'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import { cliMain, inNamespace, testnetEnvironment } from '../../../testnet/local/process.ts'
import { type Bench, quantile } from '../bench.ts'
import { startBenchTestnet } from '../bench-testnet.ts'

const FOLDERS = 100
const FILES_EACH = 50
const ROUNDS = 40
const PAUSE_MS = 300
const LIMIT_MS = 600_000

/** Repeats each line of its input as soon as the file has that text. */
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
    return (await whyNot()) || undefined
  },
  run: async (report) => {
    const world = await startBenchTestnet({ providers: 1, cpus: 1, memoryMib: 1024 })
    try {
      const cwd = join(world.folder, 'project')
      for (let folder = 0; folder < FOLDERS; folder++) {
        mkdirSync(join(cwd, String(folder)), { recursive: true })
        for (let at = 0; at < FILES_EACH; at++) writeFileSync(join(cwd, `${folder}/${at}.txt`), `${at}\n`)
      }
      const dev = (...words: string[]) => {
        const [file = '', ...args] = inNamespace(world.requester.namespace, [
          process.execPath,
          cliMain,
          'dev',
          ...words
        ])
        const env = testnetEnvironment(world.requester.env)
        return execa(file, args, { cwd, env, extendEnv: false, timeout: LIMIT_MS, reject: false })
      }
      const session = dev('--ray', 'none', '--memory', '800MB', '--', 'python', '-c', PROGRAM)
      const lines = session.iterable()
      const untilRead = async (text: string): Promise<number> => {
        const began = performance.now()
        session.stdin.write(text)
        if ((await lines.next()).done === true) throw new Error(`swarm dev failed: ${(await session).stderr}`)
        return performance.now() - began
      }
      await untilRead('0\n')
      const file = join(cwd, '0/0.txt')
      const runs = [] as number[]
      for (let round = 1; round <= ROUNDS; round++) {
        await sleep(PAUSE_MS)
        // Editors save in both ways.
        writeFileSync(round % 2 === 0 ? file : `${file}.new`, `${round}\n`)
        if (round % 2 === 1) renameSync(`${file}.new`, file)
        const savedMs = await untilRead(`${round}\n`)
        const roundTripMs = await untilRead(`${round}\n`)
        report(`save ${round} of ${ROUNDS}: ${savedMs.toFixed(0)} ms, round trip ${roundTripMs.toFixed(0)} ms`)
        runs.push(savedMs - roundTripMs)
      }
      session.stdin.end()
      await dev('stop')
      return { dev_save_ms_p50: runs, dev_save_ms_p95: runs }
    } finally {
      await world.down()
    }
  }
}
