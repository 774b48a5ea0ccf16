/**
 * A member saves a 200 MB checkpoint on the lead and loads it again, at 40 Mbit/s and 40 ms. `lead_*` copies it as Ray
 * Train does, and `shared_*` through `--shared`. `*_over_tcp` divides the time by that of one TCP connection in the
 * same job. `*_growth_mib` is the largest rise in the peak memory of any of the job's processes.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { buildEnvironment } from '../../../testnet/examples/runner/environment.ts'
import { HOME_LINKS } from '../../../testnet/examples/slow-links/example.ts'
import { inNamespace, SWARM, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { startBenchTestnet } from '../bench-testnet.ts'

const TIMEOUT_MS = 30 * 60_000

const PROGRAM = `import contextlib, filecmp, os, re, shutil, socket, threading, time
from pathlib import Path
import pyarrow.fs, ray

def peaks():
    found = {}
    for status in Path("/proc").glob("[0-9]*/status"):
        with contextlib.suppress(OSError, TypeError):
            found[socket.gethostname(), status] = int(re.search(r"VmHWM:\\s*(\\d+)", status.read_text())[1]) / 1024
    return found

@ray.remote
class Member:
    def call(self, function, *args):
        start = time.monotonic()
        return function(*args), time.monotonic() - start

ray.init()
lead = ray.util.get_node_ip_address()
[other] = {node["NodeManagerAddress"] for node in ray.nodes()} - {lead}
member = Member.options(resources={"node:" + other: 0.01}).remote()
result = lambda *call: ray.get(member.call.remote(*call))[0]
seconds = lambda *call: ray.get(member.call.remote(*call))[1]

def prepare():
    os.mkdir("/ray/large"), os.mkdir("/ray/small")
    with open("/ray/large/model", "wb") as file:
        file.writelines(os.urandom(1_000_000) for _ in range(200))
    for number in range(1000):
        Path(f"/ray/small/{number}").write_bytes(os.urandom(1000))

def receive(server):
    with server.accept()[0] as link:
        while link.recv(1 << 20): pass

def send():
    with socket.create_connection((lead, 19000)) as link, open("/ray/large/model", "rb") as file:
        link.sendfile(file)
        link.shutdown(socket.SHUT_WR)
        link.recv(1)

files = pyarrow.fs.LocalFileSystem()
def as_ray(source, target):
    is_saving = source.startswith("/ray")
    (files.create_dir if is_saving else os.mkdir)(target)
    pyarrow.fs.copy_files(source, target, *((None, files) if is_saving else (files, None)), chunk_size=64 << 20)

result(prepare), result(lambda: files.create_dir("lead"))
server = socket.create_server(("", 19000))
def tcp_seconds():
    threading.Thread(target=receive, args=(server,)).start()
    return seconds(send)

# The first transfer competes with the job's start.
tcp = min(tcp_seconds(), tcp_seconds())
print(f"TCP takes {tcp:.1f} s")

def as_files(source, target):
    shutil.copytree(source, target, copy_function=shutil.copyfile)

for way, copy in ("shared", as_files), ("lead", as_ray):
    before = peaks() | result(peaks)
    print(f"{way}_save_over_tcp =", seconds(copy, "/ray/large", f"{way}/large") / tcp)
    assert os.path.getsize(f"{way}/large/model") == 200_000_000
    print(f"{way}_load_over_tcp =", seconds(copy, f"{way}/large", f"/ray/{way}") / tcp)
    assert result(filecmp.cmp, "/ray/large/model", f"/ray/{way}/model", False)
    print(f"{way}_growth_mib =", max(peak - before.get(key, peak) for key, peak in (peaks() | result(peaks)).items()))
    print(f"{way}_small_files_s =", seconds(copy, "/ray/small", f"{way}/small"))
    assert len(os.listdir(f"{way}/small")) == 1000
    shutil.rmtree(f"{way}/large")
`

export const bench: Bench = {
  measurements: ['lead', 'shared'].flatMap((way) => [
    { name: `${way}_save_over_tcp`, unit: 'ratio', goal: 1.3, better: 'less' },
    { name: `${way}_load_over_tcp`, unit: 'ratio', goal: 1.3, better: 'less' },
    { name: `${way}_growth_mib`, unit: 'MiB', better: 'less' },
    { name: `${way}_small_files_s`, unit: 's', better: 'less' }
  ]),
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => {
    const { folder, requester, down } = await startBenchTestnet({
      providers: 2,
      cpus: 1,
      memoryMib: 2048,
      homes: HOME_LINKS
    })
    try {
      const cwd = join(folder, 'project')
      mkdirSync(cwd)
      writeFileSync(join(cwd, 'main.py'), PROGRAM)
      writeFileSync(join(cwd, 'requirements.txt'), 'pyarrow\n')
      await buildEnvironment(join(cwd, 'requirements.txt'))
      const flags = ['-y', '--nodes=2', '--shared=shared', '--requirements=requirements.txt', '--wait=2m']
      flags.push('--output', join(folder, 'results'))
      const [file = '', ...args] = inNamespace(requester.namespace, [SWARM, 'run', ...flags, '--', 'python', 'main.py'])
      const env = testnetEnvironment(requester.env)
      const values: Record<string, number[]> = {}
      for await (const line of execa(file, args, { cwd, env, extendEnv: false, timeout: TIMEOUT_MS })) {
        report(line)
        const [, name, value] = /(\w+) = (\S+)$/.exec(line) ?? []
        if (name !== undefined) values[name] = [Number(value)]
      }
      return values
    } finally {
      await down()
    }
  }
}
