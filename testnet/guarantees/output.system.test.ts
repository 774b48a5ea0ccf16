/** A log takes bounded disk space. `TEST_ROWS='per-node'` runs only the rows whose titles match. */
import { globSync, mkdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { NEEDS, test } from '../rootless/_test.ts'
import { run } from '../rootless/command.ts'
import { missingSitePrerequisites } from '../rootless/site.ts'
import { SANDBOXES } from './_columns.ts'
import { Network, type Placement, providersOf } from './_network.ts'

const MIB = 2 ** 20
const TIMEOUT_MS = 600_000
/** Just more than a requester may store, so that every node has to drop a part of the log. */
const FLOOD_MIB = 136
const LONG_FLOOD_MIB = 300
const GAP = /\[swarm: \d+ bytes of this log are missing after byte \d+\]\n/

interface Row extends Placement {
  from: 'program' | 'setup script'
  mib?: number
}

const flood = (mib = FLOOD_MIB): string =>
  `echo first; (yes $(printf %01023d 0) || true) | head -c ${mib}M; echo latest`

// Every workload's output is the log of a job, so the rows vary how that log is written.
const ALL_ROWS: Row[] = [
  { workload: 'job', sandbox: 'full', from: 'program', mib: LONG_FLOOD_MIB },
  ...SANDBOXES.filter((name) => name !== 'full').map((sandbox): Row => ({ workload: 'job', sandbox, from: 'program' })),
  { workload: 'per-node', sandbox: 'full', from: 'program' },
  { workload: 'job', sandbox: 'userns', from: 'setup script' }
]
const titleOf = ({ workload, sandbox, from, mib = FLOOD_MIB }: Row): string =>
  `${workload}, ${sandbox}: a ${from} prints ${mib} MiB`
const ROWS = ALL_ROWS.filter((row) => new RegExp(process.env['TEST_ROWS'] ?? '').test(titleOf(row)))

let network: Network

if (missingSitePrerequisites().length === 0) {
  ava.before(async (t) => {
    t.timeout(TIMEOUT_MS)
    network = new Network()
    await network.up([...ROWS, { workload: 'job', sandbox: 'full' }])
  })
  ava.after.always(async () => await network.down())
}

function diskMib(machine: string, pattern: string): number[] {
  const files = globSync(join(network.machine(machine).place.home, '.local/share/swarm', pattern))
  return files.map((file) => ((statSync(file, { throwIfNoEntry: false })?.blocks ?? 0) * 512) / MIB)
}

for (const [at, row] of ROWS.entries())
  test(`${NEEDS} ${titleOf(row)}`, async (t) => {
    t.timeout(TIMEOUT_MS)
    const name = `r${at}`
    mkdirSync(network.folderOf(name))
    const wait = 'until [ -e go ]; do echo waiting $((SWARM_NODE_RANK)); sleep 0.2; done; echo last'
    const isSetup = row.from === 'setup script'
    const fields = { ray: 'none', ...(isSetup && { setup: flood(row.mib) }) }
    await network.start(row, { name, command: isSetup ? wait : `${flood(row.mib)}; ${wait}`, fields })
    const { job } = await network.until(async () => (await network.jobs(name))[0])
    const ranks = [...providersOf(row).keys()]
    for (const rank of ranks)
      await network.until(async () => (await network.log(job, 100)).includes(`waiting ${rank}\n`) || undefined)
    await network.until(async () => {
      const largest = Math.max(...diskMib(providersOf(row)[0], '*/*/logs/*'))
      return (largest > 60 && largest < 80) || undefined
    })
    for (const rank of ranks) await network.requester.swarm('job', 'exec', `--rank=${rank}`, job, '--', 'touch', 'go')
    const ended = await network.until(async () => (await network.jobs(name)).find(({ phase }) => phase === 'ended'))
    t.is(ended.outcome?.cause, 'succeeded')
    t.true(diskMib('requester', `jobs/${job}/log*`).reduce((sum, mib) => sum + mib) < 128)
    const log = readFileSync(join(ended.output, 'log.txt'), 'latin1')
    t.regex(log.slice(0, 2000), /first\n/)
    t.regex(log.slice(-100), /last\n$/)
    t.true(GAP.test(log) && !log.includes('\0'))
    t.true(log === (await network.log(job)))
  })

test(`${NEEDS} --quiet fails if a pipe has missed output`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const flags = '--name=quiet --only=full --working-dir=none --ray=none --cpus=0.1 --memory=700MB'
  // The pipe is not read until the job has ended.
  const reader = 'read; swarm job wait quiet >/dev/null 2>&1; tail -n 1'
  const script = `set -o pipefail; swarm run --quiet ${flags} -- "$0" | { ${reader}; }`
  const { code, stdout, stderr } = await run(network.requester.command(['bash', '-c', script, flood()]))
  t.is(stdout, 'latest\n')
  t.regex(stderr, /the output is incomplete/)
  t.not(code, 0)
})
