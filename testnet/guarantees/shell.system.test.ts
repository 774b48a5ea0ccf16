/** A command runs as in its user's shell. `TEST_ROWS='userns'` runs only the rows whose titles match. */
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { SANDBOXES } from './_columns.ts'
import { Network, type Placement } from './_network.ts'
import { canRun, NEEDS, test } from './_test.ts'

const TIMEOUT_MS = 600_000
const SERVER = `import socket, time; server = socket.create_server(("127.0.0.1", 0)); time.sleep(600)`
const DETACHED = `import os, time; os.setsid(); time.sleep(3); open("detached.txt", "w").write("done")`
/** Tokyo was nine hours ahead at the start of 1970. */
const SCRIPT = `python3 -c '${SERVER}' &
(sleep 2; date -d @0 +%H > child.txt) &
python3 -c '${DETACHED}' &`
const SCORER = {
  name: 'scorer',
  version: '1.0',
  script: 'scorer',
  text: 'import glob\nFOUND = glob.glob("*.csv")\ndef main(): print("found", *FOUND)'
}

const titleOf = ({ workload, sandbox }: Placement): string => `${workload}, ${sandbox}`
const ALL_ROWS: Placement[] = [
  ...SANDBOXES.map((sandbox): Placement => ({ workload: 'job', sandbox })),
  { workload: 'trial', sandbox: 'userns' },
  { workload: 'map', sandbox: 'process' },
  { workload: 'map', sandbox: 'image' },
  { workload: 'per-node', sandbox: 'full' }
]
const ROWS = ALL_ROWS.filter((row) => new RegExp(process.env['TEST_ROWS'] ?? '').test(titleOf(row)))
const FULL: Placement = { workload: 'job', sandbox: 'full' }

let network: Network

if (canRun) {
  ava.before(async (t) => {
    t.timeout(TIMEOUT_MS)
    network = new Network()
    await network.up([...ROWS, FULL], [SCORER])
    network.requester.place.env['TZ'] = 'Asia/Tokyo'
  })
  ava.after.always(async () => await network.down())
}

async function runToEnd(row: Placement, name: string, command: string, files: Record<string, string>) {
  const project = network.folderOf(name)
  mkdirSync(project, { recursive: true })
  for (const [file, text] of Object.entries(files)) writeFileSync(join(project, file), text)
  await network.start(row, { name, command, fields: { ray: 'none' } })
  return await network.until(async () => (await network.jobs(name)).find(({ outcome }) => outcome !== undefined))
}

async function resultOf(name: string, file: string): Promise<string> {
  const cwd = network.folderOf(name)
  return readFileSync(join(cwd, await network.until(async () => globSync(`**/${file}`, { cwd })[0])), 'utf8')
}

for (const [at, row] of ROWS.entries())
  test(`${NEEDS} ${titleOf(row)}: background processes finish, in the user's time zone`, async (t) => {
    t.timeout(TIMEOUT_MS)
    const name = `b${at}`
    const { job, outcome } = await runToEnd(row, name, 'sh run.sh', { 'run.sh': SCRIPT })
    // A map stops its workers when all pieces are done.
    t.like(outcome, { cause: row.workload === 'map' ? 'stopped' : 'succeeded' }, await network.log(job))
    t.is(await resultOf(name, 'child.txt'), row.sandbox === 'image' ? '00\n' : '09\n')
    t.is(await resultOf(name, 'detached.txt'), 'done')
  })

test(`${NEEDS} a job whose idle background process is stopped exits with 125, and returns its files`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const { outcome } = await runToEnd(FULL, 'idle', 'sh run.sh', { 'run.sh': 'echo first > first.txt; sleep 600 &' })
  t.like(outcome, { exitCode: 125, reasonCode: 'background' })
  t.is(await resultOf('idle', 'first.txt'), 'first\n')
})

test(`${NEEDS} an installed command sees the working directory in its imports`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const { job } = await runToEnd(FULL, 'scorer', 'scorer', { 'requirements.txt': 'scorer==1.0', 'a.csv': '1' })
  t.regex(await network.log(job), /found a\.csv/)
})
