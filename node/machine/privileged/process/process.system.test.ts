import { execFileSync } from 'node:child_process'
import { existsSync, lstatSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { jobName, sandboxSpec } from '../_lab.ts'
import { canSwitchUser } from '../host/_other-user.ts'
import { identifyProcess, isAlive, type ProcessId } from '../host/process-table.ts'
import { until } from '../host/wait.ts'
import { type Level, Provider, type Ran, type TestJob } from '../levels/_provider.ts'
import type { JobUsage } from '../usage.ts'

const test = canSwitchUser() && existsSync('/usr/bin/python3') ? ava.serial : ava.serial.skip

/** With the oldest Landlock, the supervisor has the most to do. */
const LEVELS: Record<string, Level> = {
  'another uid': { sandbox: 'process', isRoot: true, maxLandlock: 1 },
  'the same uid': { sandbox: 'process', isRoot: false, maxLandlock: 1 }
}

const ORDINARY = `import multiprocessing, os, socket
from multiprocessing import shared_memory
with multiprocessing.Pool(2) as pool, multiprocessing.Manager() as manager:
    assert list(manager.list(pool.map(abs, [-1, -2]))) == [1, 2]
shared_memory.SharedMemory(create=True, size=10).unlink()
master, terminal = os.openpty()
os.write(terminal, b"x")
assert os.read(master, 1) == b"x"
for family, address in (socket.AF_UNIX, "socket"), (socket.AF_UNIX, "\\0" + os.getcwd()), (socket.AF_INET, ("127.0.0.1", 8000)):
    with socket.create_server(address, family=family), socket.socket(family) as client:
        client.connect(address)
os.chmod("train.py", 0o600)
os.utime("train.py", (1, 2))
assert (os.stat("train.py").st_mode & 0o777, os.stat("train.py").st_mtime) == (0o600, 2)
os.link("train.py", os.environ["TMPDIR"] + "/linked")
os.rename("train.py", os.environ["TMPDIR"] + "/moved")`

/** Five processes with the same 100 MiB. */
const SHARING = `import os, signal
data = b"x" * (100 << 20)
for _ in range(5):
    if os.fork() == 0:
        os.closerange(0, 3)
        signal.pause()`

async function daemonOf(job: TestJob): Promise<ProcessId> {
  const { output } = await job.sh('setsid sleep 600 > /dev/null 2>&1 & echo $!')
  return identifyProcess(Number(output)) as ProcessId
}

for (const [label, level] of Object.entries(LEVELS)) {
  const title = `[needs root, python3] with ${label},`
  let made: Provider | undefined
  const providerOf = (t: ExecutionContext): Provider => {
    t.teardown(async () => await made?.call('sweep', []))
    return (made ??= new Provider(level))
  }
  ava.after.always(async () => await made?.close())

  test(`${title} ordinary programs work`, async (t) => {
    const provider = providerOf(t)
    t.like(await provider.call('capabilities'), { missing: [], isolation: { hasOwnUser: level.isRoot } })
    const job = await provider.job()
    t.like(await job.sh('cat /dev/stdin train.py > /dev/stdout; exit 3'), { output: 'input\nprint("work")\n', code: 3 })
    t.like(await job.sh('python3 -c "$CODE"', { CODE: ORDINARY }), { output: '', code: 0 })
    t.like(await job.sh(`kill ${(await daemonOf(job)).pid} && kill -TERM $$`), { output: '', signal: 'SIGTERM' })
    t.like(await job.sh('head -c 5M /dev/zero > big; mkdir -p a/b; chmod 0 a/b a'), { code: 0 })
    t.is(await provider.call('diskUsageMib', job.name), 6)
    const litter = [`/tmp/${job.name}`, `/dev/shm/${job.name}`]
    if (level.isRoot) t.like(await job.sh(`touch ${litter.join(' ')}`), { code: 0 })
    await provider.call('destroy', job.name)
    t.deepEqual([job.root, ...litter].filter(existsSync), [])
  })

  test(`${title} shared pages count once, and a program beyond the memory limit is killed`, async (t) => {
    const provider = providerOf(t)
    const job = await provider.job()
    await job.sh('python3 -c "$CODE"', { CODE: SHARING })
    const { memoryMib = 0, cpuMs = 0 } = await provider.call<JobUsage>('usage', job.name)
    t.true(memoryMib >= 100 && memoryMib < 150 && cpuMs > 0, `${memoryMib} MiB, ${cpuMs} ms`)
    const hog = `exec python3 -c 'import time; data = b"x" * (200 << 20); time.sleep(60)'`
    t.like(await job.sh(hog), { signal: 'SIGKILL', oomKilled: true })
    t.like(await job.sh('kill -9 $$'), { signal: 'SIGKILL', oomKilled: false })
    t.is(await provider.call('oomKills', job.name), 1)
  })

  test(`${title} a job gets a built package in a venv of its own, from a private home`, async (t) => {
    const provider = providerOf(t)
    const venv = join(provider.home, 'venv')
    const folder = join(provider.home, 'build')
    execFileSync('/usr/bin/python3', ['-m', 'venv', '--without-pip', venv])
    provider.write({ 'venv/old': '', 'build/tool': `#!${venv}/bin/python\nimport sys; print(sys.prefix)` })
    provider.write({ [`venv/lib/${readdirSync(join(venv, 'lib')).join()}/site-packages/shared/__init__.py`]: '' })
    const build = { ...sandboxSpec(jobName(), folder), folder, readOnly: [venv] }
    const argv = ['/bin/sh', '-c', 'umask 22; "$0" -c 1 && mkdir -p out/bin && cp tool out/bin', `${venv}/bin/python`]
    t.like(await provider.call<Ran>('build', { ...build, argv }), { code: 0 })
    await provider.call('destroy', build.name)
    t.true(lstatSync(folder).isDirectory())
    t.is(statSync(join(folder, 'out')).uid, provider.uid)

    const job = await provider.job({ venv, readOnly: [venv] })
    await provider.call('attachVenv', job.name, { path: join(folder, 'out'), replaced: ['old'] })
    const replace = 'import os, shared; os.remove(shared.__file__)'
    t.like(await job.sh(`python -c '${replace}' pip`), { output: '', code: 0 }, 'an installer can replace a package')
    t.like(await job.sh('tool && test ! -e ../env/old && rm -r ../env/*'), { output: `${job.root}/env\n`, code: 0 })
    t.is(readFileSync(join(venv, 'old'), 'utf8'), '')
    t.is(statSync(provider.home).mode & 0o777, 0o700)
  })

  test(`${title} daemons end with their lease, with a killed node, and by a sweep without their supervisor`, async (t) => {
    const provider = providerOf(t)
    const first = await provider.job()
    const second = await provider.job()
    const third = await provider.job()
    const daemons = [await daemonOf(first), await daemonOf(second), await daemonOf(third)] as const
    await provider.call('destroy', first.name)
    t.deepEqual(daemons.map(isAlive), [false, true, true])
    process.kill(third.pid, 'SIGKILL')
    provider.node.kill('SIGKILL')
    t.true(await until(() => !isAlive(daemons[1]), 30_000))
    provider.start()
    t.deepEqual((await provider.call<string[]>('sweep', [])).sort(), [second.name, third.name].sort())
    t.false(isAlive(daemons[2]))
    t.deepEqual([first.root, second.root, third.root].filter(existsSync), [])
  })
}
