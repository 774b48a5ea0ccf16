/** A job gets its user's standard input. `TEST_ROWS='userns'` runs only the rows whose titles match. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { DEPUTY } from '../../node/app/remote/commands.ts'
import { run } from '../rootless/command.ts'
import { SANDBOXES } from './_columns.ts'
import { Network, type Placement } from './_network.ts'
import { canRun, NEEDS, test } from './_test.ts'

const TIMEOUT_MS = 600_000
const FILES = {
  'list.txt': 'one\ntwo\nthree\n',
  // It waits for another pipe, which must not count as reading.
  'idle.py': 'import subprocess, sys\nsubprocess.check_output([sys.executable, "-c", "import time; time.sleep(1)"])',
  'digest.py': 'import hashlib\nprint(hashlib.sha256(open("/dev/stdin", "rb").read()).hexdigest())',
  'twice.py':
    'import os\nprint(os.fstat(0).st_size, [len(open("/dev/stdin").read()) for _ in range(2)], os.lseek(0, 4, 0), input())',
  'count.py': 'import sys\nprint("lines:", len(sys.stdin.readlines()), flush=True)',
  'select_first.py': `import selectors, sys
selector = getattr(selectors, sys.argv[1])()
selector.register(0, selectors.EVENT_READ)
selector.select()
print(sys.stdin.read())`
}
/** Each prints the same with and without `swarm run --` as `$RUN`. */
const EVERYWHERE = `seq 3000000 | $RUN python3 digest.py
$RUN python3 twice.py < list.txt
seq 2 | while read -r seed; do $RUN python3 idle.py; echo $seed $?; done`
const ONCE = `{ read -r first; $RUN python3 idle.py; read -r second; $RUN python3 count.py; cat; } < list.txt
for kind in Select Poll Epoll; do echo $kind | $RUN python3 select_first.py "$kind"Selector; done
yes | $RUN head -1
mkfifo silent; $RUN echo unread 0<> silent; rm silent`

const titleOf = ({ workload, sandbox }: Placement): string => `${workload}, ${sandbox}`
const FULL: Placement = { workload: 'job', sandbox: 'full' }
const TWO: Placement = { workload: 'per-node', sandbox: 'full' }
const ROWS = SANDBOXES.map((sandbox): Placement => ({ workload: 'job', sandbox })).filter((row) =>
  new RegExp(process.env['TEST_ROWS'] ?? '').test(titleOf(row))
)

let network: Network

if (canRun) {
  ava.before(async (t) => {
    t.timeout(TIMEOUT_MS)
    network = new Network()
    await network.up([...ROWS, TWO])
  })
  ava.after.always(async () => await network.down())
}

async function shell(name: string, script: string, prefix: string): Promise<string> {
  const folder = network.folderOf(name)
  mkdirSync(folder, { recursive: true })
  for (const [file, text] of Object.entries(FILES)) writeFileSync(join(folder, file), text)
  const { stdout, stderr } = await run(
    network.requester.command(['env', '-C', folder, `RUN=${prefix}`, 'bash', '--norc', '-c', script])
  )
  return stdout || stderr
}

const swarmRun = (row: Placement, ...flags: string[]): string =>
  ['swarm run --yes --ray=none --wait=5m --timeout=bids=50s', ...network.flagsOf(row), ...flags, '--'].join(' ')

for (const row of ROWS)
  test(`${NEEDS} ${titleOf(row)}: a file stays a file, and a pipe is read only if the program reads`, async (t) => {
    t.timeout(TIMEOUT_MS)
    const name = row.sandbox
    t.is(await shell(name, EVERYWHERE, swarmRun(row, '--quiet')), await shell(name, EVERYWHERE, ''))
  })

test(`${NEEDS} files, event loops, and pipes that never end behave as locally`, async (t) => {
  t.timeout(TIMEOUT_MS)
  t.is(await shell('once', ONCE, swarmRun(FULL, '--quiet')), await shell('once', ONCE, ''))
})

test(`${NEEDS} each rank gets the input`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const script = `count='echo $NODE_RANK has $(wc -l)'; { seq 2 | $RUN "$count"; $RUN "$count" < list.txt; } | sort`
  t.is(
    await shell('ranks', script, swarmRun(TWO, '--quiet', '--nodes=2', '--per-node')),
    '0 has 2\n0 has 3\n1 has 2\n1 has 3\n'
  )
})

const WAIT = 'swarm job wait $job 2>&1; echo "exit $?"'
const DETACHED: Array<[title: string, flags: string[], script: string, expected: RegExp]> = [
  [
    'sends the rest of a file',
    [],
    `{ read -r one; job=$($RUN python3 count.py); cat; } < list.txt`,
    /^two\nthree\n.*lines: 2.*exit 0/s
  ],
  ['leaves a pipe alone', [], `{ job=$($RUN python3 idle.py); cat; } < <(seq 2)`, /^1\n2\n.*exit 0/s],
  ['fails if the program reads a pipe', [], 'job=$(seq 2 | $RUN python3 count.py)', /< \/dev\/null.*exit 125/s],
  ['only reports that', ['--no-strict'], 'job=$(seq 2 | $RUN python3 count.py)', /< \/dev\/null.*exit 0/s]
]
for (const [at, [title, flags, script, expected]] of DETACHED.entries())
  test(`${NEEDS} ${['--detach', ...flags].join(' ')} ${title}`, async (t) => {
    t.timeout(TIMEOUT_MS)
    t.regex(await shell(`detached${at}`, `${script}; ${WAIT}`, swarmRun(FULL, '--detach', ...flags)), expected)
  })

test(`${NEEDS} a job whose input is cut exits with 125`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const script = `mkfifo ../open; exec 3<> ../open; echo first >&3; job=cut
$RUN 'read -r line; echo "got $line"; cat' <&3 > ../cut.log 2>&1 &
until grep -q 'got first' ../cut.log || ! kill -0 $!; do sleep 0.2; done
kill -9 $!; ${WAIT}`
  t.regex(await shell('cut', script, swarmRun(FULL, '--name=cut')), /input was cut.*exit 125/s)
})

test(`${NEEDS} a deputy gets the file of a detached job`, async (t) => {
  t.timeout(TIMEOUT_MS)
  await network.useDeputy()
  const script = `job=$($RUN python3 count.py < list.txt); swarm --on ${DEPUTY} job wait $job 2>&1; echo "exit $?"`
  // Work goes only to a deputy whose host may see it.
  const prefix = swarmRun(FULL, '--detach').replace('--only=full', '--only=full,host')
  t.regex(await shell('deputy', script, prefix), /lines: 3.*exit 0/s)
})
