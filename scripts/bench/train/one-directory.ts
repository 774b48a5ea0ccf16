/**
 * What the one directory of a two-provider job costs, at 40 Mbit/s and 40 ms. `*_over_separate` compares the same job
 * with `--shared none`, in alternating pairs. A training step is 50 ms of sleep and an exchange between the ranks, after
 * which each opens its log and appends a line.
 */
import { randomBytes } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { HOME_LINKS } from '../../../testnet/examples/slow-links/example.ts'
import { RANKS } from '../../../testnet/local/_sharing.ts'
import { inNamespace, SWARM, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet } from '../bench-testnet.ts'

const PAIRS = 3
const TIMEOUT_MS = 15 * 60_000
const PAIRED = ['start', 'reader', 'reads', 'own_save', 'logged_step']

const PROGRAM = `import sys, time
started = time.time()
${RANKS}
import subprocess
other.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

def seconds(work, ranks=(1,)):
    barrier()
    start = time.perf_counter()
    if rank in ranks: work()
    elapsed = time.perf_counter() - start
    barrier()
    return elapsed

def report(name, value):
    if rank == 1: print(name, '=', value, flush=True)

def save(path, megabytes, block=os.urandom(10_000_000)):
    with open(path, 'wb') as file:
        for _ in range(megabytes // 10): file.write(block)

def train():
    for step in range(100):
        time.sleep(0.05)
        barrier()
        with open(f'rank{rank}.log', 'a') as log: print(step, file=log)

def load():
    with open('model', 'rb') as file:
        while file.read(1 << 20): pass

def send_or_receive():
    if rank == 0:
        with open('model', 'rb') as file: other.sendfile(file)
    else:
        left = 200_000_000
        while left: left -= len(other.recv(min(left, 1 << 20)))

READ = 'import glob; assert sum(len(open(name, "rb").read()) for name in glob.glob("%s/*")) == 4e6'
if sys.argv[1] == 'paired':
    report('start', started - float(sys.argv[2]))
    report('reader', seconds(lambda: subprocess.run([sys.executable, '-c', READ % 'first'], check=True)))
    report('reads', seconds(lambda: exec(READ % 'second', {})))
    report('own_save', seconds(lambda: save(f'{rank}.pt', 1000), (0, 1)))
    os.remove(f'{rank}.pt')
    report('logged_step', seconds(train, (0, 1)))
else:
    report('one_small_files_s', seconds(lambda: [write(f'{number}.txt', 'x' * 1000) for number in range(1000)]))
    seconds(lambda: save('model', 200), (0,))
    tcp = seconds(send_or_receive, (0, 1))
    report('one_load_over_tcp', seconds(load) / tcp)
    if rank == 0: os.remove('model')
`

export const bench: Bench = {
  measurements: [
    { name: 'one_start_over_separate', unit: 'ratio', goal: 1.1, better: 'less' },
    { name: 'one_reader_over_separate', unit: 'ratio', goal: 2.5, better: 'less' },
    { name: 'one_reads_over_separate', unit: 'ratio', better: 'less' },
    { name: 'one_own_save_over_separate', unit: 'ratio', goal: 1.5, better: 'less' },
    { name: 'one_logged_step_over_separate', unit: 'ratio', goal: 1.02, better: 'less' },
    { name: 'one_small_files_s', unit: 's', goal: 60, better: 'less' },
    { name: 'one_load_over_tcp', unit: 'ratio', goal: 1.05, better: 'less' }
  ],
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => {
    const net = await startBenchTestnet({ providers: 2, cpus: 1, memoryMib: 4096, homes: HOME_LINKS })
    try {
      writeProject(join(net.folder, 'project'))
      const measure = async (mode: string, ...flags: string[]): Promise<Record<string, number>> =>
        await runJob(net, mode, flags, report)
      // The first job fills the providers' caches.
      const values = Object.fromEntries(Object.entries(await measure('remote')).map(([name, value]) => [name, [value]]))
      for (let pair = 0; pair < PAIRS; pair++) {
        const separate = await measure('paired', '--shared=none')
        const shared = await measure('paired')
        for (const name of PAIRED) (values[`one_${name}_over_separate`] ??= []).push(shared[name]! / separate[name]!)
      }
      return values
    } finally {
      await net.down()
    }
  }
}

function writeProject(folder: string): void {
  for (const name of ['first', 'second']) {
    mkdirSync(join(folder, name), { recursive: true })
    for (let number = 0; number < 200; number++) writeFileSync(join(folder, name, `${number}.jpg`), randomBytes(20_000))
  }
  writeFileSync(join(folder, 'main.py'), PROGRAM)
}

async function runJob(
  { folder, requester }: BenchTestnet,
  mode: string,
  flags: string[],
  report: (line: string) => void
): Promise<Record<string, number>> {
  const common = ['-y', '--nodes=2', '--per-node', '--ray=none', '--wait=2m', '--output', join(folder, 'results')]
  const command = ['python', 'main.py', mode, String(Date.now() / 1000)]
  const [file = '', ...args] = inNamespace(requester.namespace, [SWARM, 'run', ...common, ...flags, '--', ...command])
  const options = { cwd: join(folder, 'project'), env: testnetEnvironment(requester.env), timeout: TIMEOUT_MS }
  const values: Record<string, number> = {}
  for await (const line of execa(file, args, { ...options, extendEnv: false })) {
    report([line, ...flags].join(' '))
    const [, name, value] = /(\w+) = (\S+)$/.exec(line) ?? []
    if (name !== undefined) values[name] = Number(value)
  }
  return values
}
