import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import test from 'ava'
import { jobName, unavailableReason } from '../_lab.ts'
import { Sandboxes } from '../_sandboxes.ts'
import { Cgroups } from '../cgroup.ts'
import { leftovers } from '../_leftovers.ts'
import { allPids, childrenOf, identifyProcess, isAlive, type ProcessId, signalProcess } from '../host/process-table.ts'
import { until } from '../host/wait.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, wireguard, bubblewrap${reason === '' ? '' : `: ${reason}`}]`

const sandboxes = new Sandboxes('x')
test.after.always(() => sandboxes.close())

const { owner, privileged } = sandboxes

real(`${NEEDS} a program without input can open /dev/stdin`, async (t) => {
  const { name, destroy } = await sandboxes.create()
  t.like(await sandboxes.sh(name, 'cat /dev/stdin', { stdin: 'ignore' }), { code: 0, output: '' })
  await destroy()
})

real(`${NEEDS} the same program gets other process IDs in another sandbox`, async (t) => {
  const pids = await Promise.all(
    [1, 2, 3].map(async () => (await sandboxes.sh((await sandboxes.create()).name, 'echo $$')).output)
  )
  t.true(new Set(pids).size > 1, pids.join())
})

real(`${NEEDS} the signal that ends a program is reported as that signal`, async (t) => {
  const { name, destroy } = await sandboxes.create()
  for (const signal of ['TERM', 'INT', 'KILL', 'PIPE', 'SEGV', 'USR1'])
    t.like(await sandboxes.sh(name, `kill -${signal} $$`), { code: null, signal: `SIG${signal}`, output: '' })
  await destroy()
})

real(`${NEEDS} a program gets its environment, which is in no command line and in no privileged process`, async (t) => {
  const { name, names, destroy } = await sandboxes.create()
  const secret = `secret-${jobName()}`
  const env = { TOKEN: secret, ODD: `a'b"c$d\ne\\`, PATH: '/bin', LD_PRELOAD: '/ray/evil.so', EMPTY: '' }
  const line = 'printf "%s|%s|%s|%s" "$TOKEN" "$ODD" "$LD_PRELOAD" "${EMPTY-unset}"; read x'
  const child = await privileged.exec(name, { argv: ['/bin/sh', '-c', line], env, cwd: '/work', stdout: 'pipe' })
  let output = ''
  await new Promise<void>((resolve) =>
    child.stdout?.on('data', (chunk: Buffer) => {
      output += chunk.toString()
      if (output.endsWith('|')) resolve()
    })
  )
  t.true(output.includes(`${secret}|${env.ODD}|/ray/evil.so|`), output)
  const cgroups = new Cgroups()
  const seen = allPids().filter((pid) => pid !== process.pid && readProc(pid, 'cmdline').includes(secret))
  t.deepEqual(seen, [])
  const holders = allPids().filter((pid) => readProc(pid, 'environ').includes(secret))
  t.true(holders.length > 0 && holders.every((pid) => cgroups.pids(names.cgroup).includes(pid)))
  t.true(holders.every((pid) => !/^Uid:\t0\t/m.test(readProc(pid, 'status'))))
  child.stdin.end('\n')
  t.is((await child.exited).code, 0)
  await t.throwsAsync(sandboxes.sh(name, 'true', { env: { 'A=B': '1' } }), { code: 'bad-argument' })
  await t.throwsAsync(sandboxes.sh(name, 'true', { cwd: '/no/such' }), { code: 'sandbox-failed' })
  await destroy()
})

real(`${NEEDS} a program can open its output by name, and its log is whole and in order when it exits`, async (t) => {
  const { name, spec, destroy } = await sandboxes.create()
  const log = `${spec.logFile}.out`
  const errors = `${spec.logFile}.err`
  const run = async (line: string, more = {}): Promise<number | null> => {
    const program = { argv: ['/bin/sh', '-ec', line], env: { PATH: '/usr/bin:/bin' }, cwd: '/ray' }
    return (await (await privileged.exec(name, { ...program, stdout: log, ...more })).exited).code
  }
  // The process that stays has the pipe open too.
  const line = 'echo a; echo b > /dev/stdout; echo c >&2; echo d | tee /dev/stderr; sleep 600 & seq 100000 >> /dev/fd/1'
  t.is(await run(line), 0)
  const expected = `a\nb\nc\nd\nd\n${Array.from({ length: 100_000 }, (_, at) => `${at + 1}\n`).join('')}`
  t.true(readFileSync(log, 'utf8') === expected)
  t.is(await run('echo e > /dev/stderr; echo f > /dev/stdout', { stderr: errors }), 0)
  t.true(readFileSync(log, 'utf8') === `${expected}f\n`)
  t.is(readFileSync(errors, 'utf8'), 'e\n')
  const small = sandboxes.newFolder()
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=4k', 'tmpfs', small])
  t.teardown(() => void execFileSync('umount', ['--lazy', small]))
  t.not(await run('seq 100000', { stdout: `${small}/log` }), 0)
  await destroy()
})

real(`${NEEDS} signals reach the first program, and SIGKILL ends all programs of the sandbox`, async (t) => {
  const script = 'trap "echo got term; exit 5" TERM; echo ready; while :; do sleep 0.05; done'
  const polite = await sandboxes.create({ argv: ['/bin/sh', '-c', script] })
  t.true(await until(() => readFileSync(polite.spec.logFile, 'utf8').includes('ready'), 60_000))
  polite.process.kill('SIGTERM')
  t.is((await polite.process.exited).code, 5)
  t.regex(readFileSync(polite.spec.logFile, 'utf8'), /got term/)
  await polite.destroy()

  const { name, names, process, destroy } = await sandboxes.create()
  const beside = await privileged.exec(name, { argv: ['/bin/sleep', '1000'], env: {}, cwd: '/ray', stdout: 'pipe' })
  process.kill('SIGKILL')
  t.is((await beside.exited).signal, 'SIGKILL')
  await process.exited
  t.deepEqual(
    new Cgroups().pids(names.cgroup).filter((pid) => readProc(pid, 'cmdline') !== ''),
    []
  )
  await t.throwsAsync(sandboxes.sh(name, 'true'), { code: 'no-sandbox' })
  await destroy()
})

real(`${NEEDS} destroy ends all running programs, and later verbs report that the job is gone`, async (t) => {
  const { name, process, destroy } = await sandboxes.create()
  const running = await privileged.exec(name, { argv: ['/bin/sleep', '1000'], env: {}, cwd: '/', stdout: 'pipe' })
  await destroy()
  t.is((await process.exited).signal, 'SIGKILL')
  await running.exited
  await t.throwsAsync(sandboxes.sh(name, 'true'), { code: 'no-network' })
  t.deepEqual(await leftovers({ owner, names: [name] }), [])
})

real(`${NEEDS} the node can connect to a port inside repeatedly, and gets an error if nothing listens`, async (t) => {
  const { name, destroy } = await sandboxes.create()
  const script =
    'use IO::Socket::INET; $s = IO::Socket::INET->new(LocalAddr=>"127.0.0.1", LocalPort=>8265, Listen=>5, ReuseAddr=>1); $|=1; print "up\\n"; while ($c = $s->accept) { print $c "hello\\n"; $l = <$c>; print $c "you said $l"; close $c }'
  const server = await privileged.exec(name, {
    argv: ['/usr/bin/perl', '-e', script],
    env: {},
    cwd: '/',
    stdout: 'pipe'
  })
  await new Promise((resolve) => server.stdout?.once('data', resolve))
  for (const word of ['one', 'two']) {
    const socket = await privileged.connect(name, 8265)
    let text = ''
    socket.on('data', (chunk) => {
      text += chunk.toString()
    })
    socket.write(`${word}\n`)
    await new Promise((resolve) => socket.once('close', resolve))
    t.is(text, `hello\nyou said ${word}\n`)
  }
  await t.throwsAsync(privileged.connect(name, 8266), { code: 'connect-failed' })
  await destroy()
})

real(`${NEEDS} the exit code of a program that ends at once is not missed`, async (t) => {
  const { name, process, destroy } = await sandboxes.create({ argv: ['/bin/sh', '-c', 'exit 3'] }, { hasWork: false })
  t.deepEqual(await process.exited, { code: 3, signal: null, oomKilled: false })
  await t.throwsAsync(sandboxes.sh(name, 'true'), { code: 'no-sandbox' })
  await destroy()
  const other = await sandboxes.create()
  const ends = await Promise.all([1, 2, 3, 4].map((code) => sandboxes.sh(other.name, `exit ${code}`)))
  t.deepEqual(
    ends.map(({ code }) => code),
    [1, 2, 3, 4]
  )
  await other.destroy()
})

real(`${NEEDS} if its sandbox kills a program, its end is reported after that of the sandbox`, async (t) => {
  const { name, process, destroy } = await sandboxes.create()
  const line = ['/bin/sh', '-c', 'exec sleep 600']
  const program = await privileged.exec(name, { argv: line, env: { PATH: '/usr/bin' }, cwd: '/ray', stdout: 'pipe' })
  const told: string[] = []
  const both = [
    program.exited.then(({ signal }) => told.push(`program ${signal}`)),
    process.exited.then(() => told.push('sandbox'))
  ]
  const [bwrap, waiter] = [process, program].map(({ pid }) => identifyProcess(pid) as ProcessId)
  const [init] = childrenOf(process.pid)
  t.true(signalProcess(bwrap as ProcessId, 'SIGSTOP'))
  t.true(signalProcess(init as ProcessId, 'SIGKILL'))
  t.true(await until(() => !isAlive(waiter as ProcessId), 30_000))
  t.true(signalProcess(bwrap as ProcessId, 'SIGCONT'))
  await Promise.all(both)
  t.deepEqual(told, ['sandbox', 'program SIGKILL'])
  await destroy()
})

function readProc(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'latin1')
  } catch {
    return ''
  }
}

real(`${NEEDS} the host's Fontconfig, which matplotlib calls, finds its configuration`, async (t) => {
  const { name, destroy } = await sandboxes.create()
  t.notRegex((await sandboxes.sh(name, 'HOME=/ray fc-list 2>&1')).output, /Fontconfig error/)
  await destroy()
})
