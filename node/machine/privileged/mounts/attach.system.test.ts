import { chmodSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { unavailableReason } from '../_lab.ts'
import { Sandboxes } from '../_sandboxes.ts'
import { attachProblem } from './attach.ts'
import { leftovers } from '../_leftovers.ts'
import { FIRST_UID } from '../names.ts'
import { createPrivileged } from '../privileged.ts'
import { allPids, childrenOf } from '../host/process-table.ts'
import type { BuildSpec } from '../verbs.ts'
import { until } from '../host/wait.ts'

const reason = await unavailableReason().then(async (why) => why || ((await attachProblem()) ?? ''))
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, bubblewrap, Linux 5.12${reason === '' ? '' : `: ${reason}`}]`

const sandboxes = new Sandboxes('e')
const { owner, privileged, state } = sandboxes
const limits = { memoryMib: 256, cpus: 1, pids: 64, shmMib: 8, tmpMib: 0 }

test.after.always(() => sandboxes.close())

real(
  `${NEEDS} a host folder can be attached to a running sandbox: old and new programs see it, and none can change it`,
  async (t) => {
    const layer = join(state.path, 'layer')
    mkdirSync(join(layer, 'bin'), { recursive: true })
    writeFileSync(join(layer, 'thing.py'), 'value = 7\n')
    chmodSync(layer, 0o755)
    const { name, spec, process } = await sandboxes.create({
      argv: ['/bin/sh', '-c', 'ls -A /layer; echo empty; read word; cat /layer/thing.py']
    })
    t.true(
      await until(() => readFileSync(spec.logFile, 'utf8') === 'empty\n', 30_000),
      'the folder is empty when the program starts'
    )
    await privileged.attach(name, layer, '/layer')
    await privileged.attach(name, layer, '/layer')
    t.regex((await sandboxes.sh(name, 'cat /layer/thing.py')).output, /^value = 7\n$/)
    const { output: harm } = await sandboxes.sh(
      name,
      'echo x >/layer/evil; rm /layer/thing.py; umount /layer; mv /layer /gone; rmdir /layer; ls /layer'
    )
    t.regex(harm, /^bin\nthing\.py$/m)
    t.is(harm.match(/Read-only file system|umount failed|Permission denied/gi)?.length, 5, harm)
    process.stdin.end('go\n')
    await process.exited
    t.is(readFileSync(spec.logFile, 'utf8'), 'empty\nvalue = 7\n')
    await privileged.destroy(name)
    t.deepEqual(await leftovers({ owner, names: [name], stateDir: state.path }), [])
    t.is(readFileSync(join(layer, 'thing.py'), 'utf8'), 'value = 7\n', 'the host’s folder is unchanged')
  }
)

real(`${NEEDS} only existing host folders can be attached, and only to /layer`, async (t) => {
  const { name } = await sandboxes.create({ argv: ['/bin/sleep', '60'] })
  const wrong = async (...args: [string, string]) =>
    await t.throwsAsync(async () => await privileged.attach(name, ...args), { name: 'PrivilegedError' })
  t.like(await wrong(state.path, '/work'), { code: 'bad-argument' })
  t.like(await wrong(join(state.path, 'missing'), '/layer'), { code: 'bad-argument' })
  t.like(await wrong('layer', '/layer'), { code: 'bad-argument' })
  await privileged.destroy(name)
  t.like(await wrong(state.path, '/layer'), { code: 'no-network' })
})

real(`${NEEDS} if the program that attaches folders is killed, the next call starts another one`, async (t) => {
  const one = await sandboxes.create({ argv: ['/bin/sleep', '60'] })
  const other = await sandboxes.create({ argv: ['/bin/sleep', '60'] })
  const layer = join(state.path, 'shared')
  mkdirSync(layer)
  chmodSync(layer, 0o755)
  writeFileSync(join(layer, 'thing'), 'here')
  await privileged.attach(one.name, layer, '/layer')
  const [attaching = 0, ...others] = childrenOf(process.pid, allPids()).flatMap(({ pid }) =>
    readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('attach.py') ? [pid] : []
  )
  t.deepEqual(others, [], 'one program serves all sandboxes')
  process.kill(attaching, 'SIGKILL')
  t.true(await until(() => !existsSync(`/proc/${attaching}`), 30_000))
  await privileged.attach(other.name, layer, '/layer')
  for (const { name } of [one, other]) t.is((await sandboxes.sh(name, 'cat /layer/thing')).output, 'here')
})

real(
  `${NEEDS} a build has no privileges, writes only to its own folder, sees no home folder and leaves nothing`,
  async (t) => {
    const name = sandboxes.newName()
    const folder = join(state.path, 'build')
    mkdirSync(folder, { mode: 0o700 })
    const line =
      'exec 2>&1; id -u; grep -E "^CapEff" /proc/self/status; touch /build/made /dev/shm/lock /usr/evil; ls /root /home /work; echo "$GIVEN"; cat /proc/1/cmdline | tr "\\0" " "'
    const spec: BuildSpec = {
      name,
      limits,
      readOnly: [],
      folder,
      argv: ['/bin/sh', '-c', line],
      env: { GIVEN: 'a value', PATH: '/usr/bin:/bin' },
      logFile: join(state.path, 'build.log')
    }
    const child = await privileged.build(spec)
    let output = ''
    for await (const chunk of child?.stdout ?? []) output += String(chunk)
    t.like(await child?.exited, { code: 0, oomKilled: false })
    const uid = Number(output.split('\n')[0])
    t.true(uid >= FIRST_UID)
    t.regex(output, /CapEff:\s+0{16}\n/)
    t.is(statSync(join(folder, 'made')).uid, uid)
    t.regex(output, /cannot touch '\/usr\/evil'/)
    t.notRegex(output, /cannot touch '\/dev/, 'programs can make locks between processes')
    for (const path of ['/root', '/home', '/work']) t.regex(output, new RegExp(`'${path}': No such file`))
    t.regex(output, /^a value$/m)
    t.false(output.slice(output.indexOf('bwrap')).includes('a value'), 'no command line contains its variables')
    await privileged.destroy(name)
    t.deepEqual(await leftovers({ owner, names: [name], stateDir: state.path }), [])
  }
)

real(
  `${NEEDS} a build that exceeds its memory limit is reported as killed for it, and a restarted node removes what is left of it`,
  async (t) => {
    const name = sandboxes.newName()
    const folder = join(state.path, 'hungry')
    mkdirSync(folder)
    const argv = ['/usr/bin/python3', '-I', '-c', 'x = bytearray(10**9)\nprint(len(x))']
    const spec: BuildSpec = {
      name,
      limits: { ...limits, memoryMib: 64 },
      readOnly: [],
      folder,
      argv,
      env: { PATH: '/usr/bin:/bin' },
      logFile: join(state.path, 'build.log')
    }
    const child = await privileged.build(spec)
    child?.stdout?.resume()
    t.like(await child?.exited, { oomKilled: true })
    const heir = createPrivileged({ owner, stateDir: state.path })
    t.true((await heir.sweep([])).includes(name))
    t.deepEqual(await leftovers({ owner, names: [name], stateDir: state.path }), [])
  }
)
