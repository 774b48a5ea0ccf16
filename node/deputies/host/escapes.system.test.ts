/**
 * Runs the escapes of the threat model in a deputy's sandbox, which must stop them all. Those of its guests need several
 * nodes, and are in `testnet/deputies/guest-escapes.system.test.ts`.
 */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { jobName, unavailableReason } from '../../machine/privileged/_lab.ts'
import { ESCAPES, OWNER } from '../../machine/privileged/levels/_escapes.ts'
import { Provider, type Ran } from '../../machine/privileged/levels/_provider.ts'
import { ETC_ENTRIES, etcFiles } from '../../machine/privileged/system-files.ts'
import { isolationOf } from './sandbox.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs ${reason || 'root'}]`
const MEMORY_MIB = 256
/** A deputy has neither of these. */
const JOB_ROWS = ['Write to shared caches or the upload']

async function runAsDeputy(provider: Provider, user: string, script: string, env = {}, readOnly: string[] = []) {
  const folder = join(provider.home, 'deputies', user)
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  const ran = await provider.call<Ran>('build', {
    ...isolationOf(MEMORY_MIB),
    name: jobName(),
    folder,
    readOnly,
    argv: ['/bin/sh', '-c', `exec 2>&1\n${script}`],
    env: { PATH: '/usr/bin:/bin', TMPDIR: '/build', ...env },
    logFile: `${folder}.log`
  })
  return { ...ran, folder }
}

real(`${NEEDS} a deputy's sandbox stops every escape`, async (t) => {
  const provider = new Provider({ sandbox: 'full', isRoot: true })
  t.teardown(() => provider.close())
  const { home, folder } = provider
  provider.write({ key: 'secret', '.profile': '' })
  const bin = join(folder, 'bin')
  const code = join(folder, 'swarm')
  execFileSync('install', ['-d', '-m', '1777', join(folder, 'drop')])
  execFileSync('install', ['-D', '/usr/bin/true', join(bin, 'tool')])
  execFileSync('install', ['-D', '-o', '54100', '-m', '4755', '/usr/bin/id', join(code, 'setuid-id')])
  writeFileSync(join(code, 'cached'), 'shared')
  writeFileSync(join(folder, 'token'), 'secret', { mode: 0o644 })
  const owner = spawn('/usr/bin/python3', ['-I', '-c', OWNER, home], { cwd: '/' })
  t.teardown(() => void owner.stdin.end())
  const targets = JSON.parse(String(await once(owner.stdout, 'data'))) as Record<string, string>
  const other = await runAsDeputy(provider, 'anna', 'echo x > private')
  t.is(readFileSync(join(other.folder, 'private'), 'utf8'), 'x\n')

  const attempts = Object.entries(ESCAPES).flatMap(([row, lines]) => (JOB_ROWS.includes(row) ? [] : lines))
  attempts.push('echo x >> $ROOT/swarm/cached', 'touch $ROOT/swarm/planted', 'touch /planted', 'touch /tmp/planted')
  // The first line shows that the attempts have what they need.
  const lines = ["python3 -S -c 'import ctypes' && cat $ROOT/swarm/cached && touch train.py", ...attempts]
  const script = lines.map((line) => `(${line}) > /dev/null 2>&1; echo $?`).join('\n')
  const places = { OTHER: other.folder, ROOT: folder, PRIVATE: home, PUBLIC: folder, NODE: String(provider.node.pid) }
  const ran = await runAsDeputy(provider, 'ben', script, { ...targets, ...places }, [bin, code])
  const codes = ran.output.trim().split('\n')
  t.is(codes.length, lines.length, ran.output)
  t.deepEqual(
    lines.filter((_, at) => codes[at] === '0'),
    lines.slice(0, 1)
  )
  t.is(new Set([0, statSync(other.folder).uid, statSync(ran.folder).uid]).size, 3, 'each has its own uid')
})

real(`${NEEDS} a deputy has a job's /etc, only loopback, and a limit on memory`, async (t) => {
  const provider = new Provider({ sandbox: 'full', isRoot: true })
  t.teardown(() => provider.close())
  const allowed = [...ETC_ENTRIES.map((entry) => entry.split('/')[0]), ...Object.keys(etcFiles('', 0))]
  const { output: etc } = await runAsDeputy(provider, 'anna', 'ls -A /etc')
  t.deepEqual(
    etc.split('\n').filter((name) => name !== '' && !allowed.includes(name)),
    []
  )
  t.like(await runAsDeputy(provider, 'anna', 'tail -n +2 /proc/net/route'), { output: '', code: 0 })
  const hog = `exec python3 -S -c 'bytearray(b"x") * (${2 * MEMORY_MIB} << 20)'`
  t.like(await runAsDeputy(provider, 'anna', hog), { oomKilled: true })
})
