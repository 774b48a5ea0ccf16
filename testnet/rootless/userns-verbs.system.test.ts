import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { jobName, sandboxSpec } from '../../node/machine/privileged/_lab.ts'
import { copyPrograms } from '../../node/machine/privileged/_sandboxes.ts'
import { until } from '../../node/machine/privileged/host/wait.ts'
import { createUserNamespaceSandboxes } from '../../node/machine/privileged/userns/userns.ts'
import { after, limited } from './_limited.ts'
import { NEEDS, siteOf, test } from './_test.ts'
import { verbsOn } from './_userns-verbs.ts'
import { output, run } from './command.ts'
import { TestMachine } from './machine.ts'

const NETWORK = { privateKey: new Uint8Array(), listenPort: 0 }

async function jobOf(t: ExecutionContext, { files = {}, before = [] as string[], hasInternet = false } = {}) {
  const machine = await siteOf(t).user('lab', { isBare: true })
  const at = (path: string): string => join(machine.place.project, path)
  await machine.write({ 'sent/train.py': 'sent', 'venv/lib/old': 'old', 'venv/lib/kept': 'kept', ...files })
  const { call, child } = verbsOn(t, machine, before)
  const name = jobName()
  const spec = sandboxSpec(name, at('sent'), { logFile: at('log'), readOnly: [at('venv')], venv: at('venv') })
  await call('createNetwork', { name, ...NETWORK })
  if (hasInternet) await call('openEgress', name)
  await call('assignAddresses', name, ['100.64.0.1/16'])
  await call('createSandbox', spec).catch((error: Error) =>
    t.fail(`${error.message}: ${readFileSync(at('log'), 'utf8')}`)
  )
  await call('attachWork', name)
  const exec = (argv: string[], inImage = false) =>
    call('exec', name, { argv, env: spec.env, cwd: '/work', stdout: 'pipe', inImage })
  const sh = async (script: string, inImage = false) =>
    (await exec(['/bin/sh', '-c', `exec 2>&1; ${script}`], inImage)).output.trim()
  const processes = async () => (await run(['pgrep', '-l', '-r', 'R,S,D,T', '-u', String(machine.place.uid)])).stdout
  return { machine, at, call, child, name, spec, exec, sh, processes }
}

test(`${NEEDS} a job is not root, has no capabilities, and writes only to its own directories`, async (t) => {
  const { call, name, at, sh } = await jobOf(t, { files: { 'layer/lib/new': 'new', key: '' } })
  await call('attachVenv', name, { path: at('layer'), replaced: ['lib/old'] }, true)
  t.is(await sh('id -un; grep ^Cap /proc/self/status | cut -f2 | uniq'), 'job\n0000000000000000')
  t.regex(await sh('unshare -Ur true'), /not permitted/)
  t.is(await sh('find /proc/$$/fd -type l ! -lname /dev/null -printf %f; true'), '012')
  const places = '/ /* /etc/* /dev/shm /proc/1/mem /proc/2/mem'
  t.is(
    await sh(`for p in ${places}; do [ -d $p ] && p=$p/x; (: >> $p) 2>&- && echo $p; done | xargs`),
    '/env/x /ray/x /tmp/x /work/x /dev/shm/x'
  )
  t.regex(await sh(`cat ${at('key')}`), /No such file/)
  t.is(
    await sh('echo 1 | tee train.py /env/lib/* >/dev/null; echo /env/lib/* /changes/t*'),
    '/env/lib/kept /env/lib/new /changes/train.py'
  )
  t.deepEqual(
    ['sent/train.py', 'venv/lib/kept', 'layer/lib/new'].map((path) => readFileSync(at(path), 'utf8')),
    ['sent', 'kept', 'new']
  )
})

test(`${NEEDS} a job renames uploaded directories, and installs into an environment of root`, async (t) => {
  const { call, name, at, sh } = await jobOf(t, { files: { 'sent/src/a': 'a' } })
  t.is(await sh(`python3 -c 'import os; os.rename("src", "lib")'; cat lib/a`), 'a')
  await output(['chown', '-R', '0:0', at('venv')])
  await call('attachVenv', name)
  t.is(await sh('rm /env/lib/old; echo new > /env/lib/new; cat /env/lib/*'), 'keptnew')
})

for (const [kind, files] of Object.entries({ overlay: {}, copy: { 'sent/src/a': 'a' } }))
  test(`${NEEDS} in place, /work is the project's mount, as its ${kind} and in an image`, async (t) => {
    const { machine, call, name, at, sh } = await jobOf(t, { files: { ...files, 'store/base/work/own': '' } })
    copyPrograms(at('store/base'), '/bin/sh', '/bin/ln')
    await machine.write({})
    await call('attachImage', name, { store: at('store'), layers: ['base'], files: {} })
    await call('attachLocalPaths', name, { project: '/home/ann/project', home: '/home/ann' })
    for (const inImage of [false, true]) {
      const script = `cd /home/ann/project; ln /work/train.py a-${inImage}; ln a-${inImage} /work/b-${inImage}; pwd -P`
      t.is(await sh(script, inImage), '/home/ann/project')
    }
  })

test(`${NEEDS} builds, packages, volumes and images work`, async (t) => {
  const files = { 'store/apt/usr/lib/swarm/etc/tool/conf': 'conf', 'volume/seen': '' }
  const { machine, call, name, at, sh, spec } = await jobOf(t, { files })
  copyPrograms(at('store/base'), '/bin/sh')
  await machine.write({})
  const argv = ['/bin/sh', '-c', 'echo built > built; grep -c : /proc/net/dev']
  t.like(await call('build', { ...spec, name: jobName(), folder: at('store/base'), argv, isOffline: true }), {
    code: 0,
    output: '1\n'
  })
  await call('attachPackages', name, { store: at('store'), layer: 'apt' })
  await call('attachVolume', name, at('volume'), '/mnt/volume')
  t.regex(await sh('cat /etc/tool/conf; touch /mnt/volume/plain /x'), /^conftouch.*'\/x': Read-only file system$/)
  await call('attachImage', name, { store: at('store'), layers: ['base'], files: {} })
  await call('attachVolume', name, at('volume'), '/volume')
  t.is(await sh('read text < /built; echo $text; echo other > /built; : > /volume/image', true), 'built')
  t.is(readFileSync(at('store/base/built'), 'utf8'), 'built\n')
  t.deepEqual(readdirSync(at('volume')), ['image', 'plain', 'seen'])
})

test(`${NEEDS} memory and threads are limited, and the end of a job leaves nothing`, async (t) => {
  const { call, name, at, exec, sh, processes } = await jobOf(t)
  t.like(await exec(['python3', '-c', 'import time; x = b"x" * (300 << 20); time.sleep(60)']), {
    signal: 'SIGKILL',
    oomKilled: true
  })
  t.true(((await call('usage', name)).cpuMs ?? 0) > 0)
  t.regex(
    await sh(`python3 -c 'import _thread, time; [_thread.start_new_thread(time.sleep, (60,)) for _ in range(200)]'`),
    /can't start new thread/
  )
  await sh('mkdir /ray/a; head -c 8M /dev/zero > /ray/a/b; chmod 0 /ray/a /ray; setsid sleep 600 >&- 2>&- &')
  t.true((await call('diskUsageMib', name)) >= 8)
  await call('destroy', name)
  await call('keepReady', 0)
  t.notRegex(await processes(), /sleep|bwrap|python/)
  t.true(await until(() => !existsSync(at('state/removed')), 30_000))
})

test(`${NEEDS} jobs end with a killed node, and the next one removes their files`, async (t) => {
  const { machine, child, name, at, sh, processes } = await jobOf(t)
  await sh('setsid sleep 600 >&- 2>&- &')
  t.regex(await processes(), /sleep|setsid/)
  child.kill('SIGKILL')
  t.true(await until(async () => (await processes()) === '', 30_000, 50))
  t.deepEqual(await verbsOn(t, machine).call('sweep', []), [name])
  t.deepEqual(readdirSync(at('state/jobs')), [])
})

const OWN_ADDRESS = `python3 -c 'import socket; print(socket.create_server(("100.64.0.1", 5000)).getsockname())'`

test(`${NEEDS} where network namespaces are forbidden, a job still has its address`, async (t) => {
  const { call, sh } = await jobOf(t, { before: limited('net', 0) })
  const found = await call('capabilities')
  t.like(found, { missing: [], isolation: { hasOwnNetwork: false } })
  t.regex(found.imagesMissing ?? '', /sysctl -w user.max_net_namespaces/)
  t.is(await sh(OWN_ADDRESS), "('100.64.0.1', 5000)")
})

test(`${NEEDS} a job with internet access runs in the host's network`, async (t) => {
  const { call, name, at, sh } = await jobOf(t, { hasInternet: true })
  t.is(await sh('readlink /proc/self/ns/net'), (await output(['readlink', '/proc/self/ns/net'])).trim())
  t.is(await sh(OWN_ADDRESS), "('100.64.0.1', 5000)")
  await t.throwsAsync(call('attachImage', name, { store: at('.'), layers: ['venv'], files: {} }), {
    message: /--egress/
  })
})

test(`${NEEDS} what is missing or forbidden is named with its fix`, async (t) => {
  const machine = await siteOf(t).user('lab', { isBare: true })
  const missing = async (before: string[]) =>
    (await verbsOn(t, machine, before).call('capabilities')).missing.join('\n')
  t.regex(await missing(limited('user', 1)), /^user namespaces: sysctl -w user.max_user_namespaces=.*$/)
  t.regex(await missing(after('mount --bind /dev/null /proc/uptime')), /^a \/proc of which no part is masked: .*$/)
  const hide = 'mount --bind /dev/null /usr/bin/bwrap'
  t.regex(await missing(after(hide)), /^bubblewrap: .*conda/)
  t.is(await missing(after(`cp /usr/bin/bwrap ~; PATH=$PATH:~; ${hide}`)), '')
})

test(`${NEEDS} root gets no such sandbox, since its jobs would be root`, async (t) => {
  const privileged = createUserNamespaceSandboxes({ owner: 'test', stateDir: siteOf(t).folder })
  t.regex((await privileged.capabilities()).missing.join(), /other than root/)
  await t.throwsAsync(privileged.createNetwork({ name: jobName(), ...NETWORK }), { message: /other than root/ })
})

/** A /dev in which /dev/zero stands in for three GPUs. Only root may open the last one. */
const WITH_GPUS = `mount -t tmpfs dev /mnt; cd /mnt; mkdir dri
for node in null zero full random urandom tty; do cp -a /dev/$node .; done
for node in kfd dri/renderD128 dri/renderD129 dri/renderD130; do cp -a zero $node; done
chmod 600 dri/renderD130; mount --bind /mnt /dev; exec "$@"`

test(`${NEEDS} a job gets only its own GPU, and one that the user may not open is refused`, async (t) => {
  const { place } = await siteOf(t).user('lab', { isBare: true })
  const enter = () => ['unshare', '-m', 'sh', '-ec', WITH_GPUS, 'sh', ...place.enter()]
  const { call } = verbsOn(t, new TestMachine({ ...place, enter }))
  const gpu = (minor: number) => ({ uuid: `GPU-${minor}`, minor, driver: 'amd' as const })
  t.regex((await call('prepareGpu', gpu(130))) ?? '', /you may not open \/dev\/dri\/renderD130/)
  const name = jobName()
  await call('createNetwork', { name, ...NETWORK })
  await call('createSandbox', sandboxSpec(name, place.home, { gpus: [gpu(129)] }))
  const argv = ['/bin/sh', '-ec', 'for node in /dev/kfd /dev/dri/*; do echo $node 3<>$node; done']
  t.like(await call('exec', name, { argv, env: {}, cwd: '/', stdout: 'pipe' }), {
    code: 0,
    output: '/dev/kfd\n/dev/dri/renderD129\n'
  })
})
