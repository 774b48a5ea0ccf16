/** Grants on a real confined node, which also runs the jobs. */
import { execFileSync } from 'node:child_process'
import {
  chmodSync,
  closeSync,
  openSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { defaultDataDir } from '../../../core/config/paths.ts'
import { COMMANDS_FOLDER } from '../../../core/installation.ts'
import { findEnvironment } from '../../../lease/environment/environment.ts'
import { confinementProblem } from '../../../machine/privileged/monitor/support.ts'
import { clientPath } from '../../../python/_client-path.ts'
import { responseJson, apiClient } from '../../http/client.ts'
import { callMonitor } from '../../http/grants/monitor.ts'
import { unixFetch } from '../../http/unix-fetch.ts'
import { makePlace, start } from '../_harness.ts'
import { startAgent } from '../../mcp/_agent.ts'

const START = 'start --confine --no-mdns --no-public-dht --no-map-ports --listen /ip4/127.0.0.1/tcp/0'.split(' ')
const NEEDS = '[needs root, ID-mapped mounts, Ray]'
const canConfine = (await confinementProblem(tmpdir())) === undefined && (await findEnvironment()) !== undefined
const confinable = canConfine ? test.serial : test.skip

function placeOf(t: ExecutionContext) {
  const { dir, dataDir, workDir: cwd, env: plain } = makePlace(t)
  const env = { ...plain, XDG_DATA_HOME: dirname(defaultDataDir()), PATH: `${COMMANDS_FOLDER}:${plain['PATH']}` }
  const socket = join(dataDir, 'swarm.sock')
  const client = apiClient(socket)
  return {
    dir,
    cwd,
    env,
    socket,
    client,
    startNode: async (flags: string[] = [], within: string[] = []) => {
      const monitor = start([...START, ...flags], { cwd, env, within })
      const stop = async (): Promise<void> => {
        monitor.kill('SIGTERM')
        await monitor.ended
      }
      t.teardown(stop)
      await monitor.printed('stderr', /running;/)
      return stop
    },
    swarm: async (...words: string[]) => {
      const { code, stdout, stderr } = await start(words, { cwd, env }).ended
      t.is(code, 0, stderr)
      return stdout
    },
    write: (files: Record<string, string>) => {
      for (const [name, text] of Object.entries(files)) {
        mkdirSync(dirname(join(dir, name)), { recursive: true, mode: 0o700 })
        writeFileSync(join(dir, name), text, { mode: 0o600 })
      }
    },
    /** A path as the node sees it. */
    inside: (name: string) => `/proc/${Number(readFileSync(join(dataDir, 'store.pid'), 'utf8'))}/root${dir}/${name}`,
    addData: async (name: string) =>
      await responseJson(client.data.$post({ json: { name: 'set', path: join(dir, name) } })),
    grants: async () =>
      (await callMonitor(dataDir, { type: 'list' })).map(
        ({ path, access, owner }) => `${owner}: ${access} ${path.replace(`${dir}/`, '')}`
      )
  }
}

confinable(`${NEEDS} a job gets a user's private project as git sees it, and nothing beside it`, async (t) => {
  const { dir, cwd, env, startNode, swarm, write, inside, grants } = placeOf(t)
  write({
    '.config/git/ignore': 'global\n',
    'repo/.gitignore': 'outer\n',
    'repo/sibling': '',
    'sets/a b/x': 'data\n',
    'repo/app/global': '',
    'repo/app/outer': '',
    'repo/app/.gitignore': 'tracked\n',
    'repo/app/tracked': ''
  })
  await execa('sh', ['-ec', 'git init -q; git add -f app/tracked; chown -R 4001:4001 .; chown -R 1500000000 ../sets'], {
    cwd: join(dir, 'repo'),
    env
  })
  write({ 'repo/app/of-root': '' })
  symlinkSync('sets/a b', join(dir, 'linked'))
  await startNode()
  const flags = ['--ray', 'none', '--working-dir', '../repo/app', '--data', 'd=../linked']
  await swarm('run', ...flags, '--', 'sh', '-c', 'names=$(ls); echo $names $(cat $SWARM_DATA/d/x) > seen')
  const [seen = ''] = globSync(`${cwd}/swarm-results/**/seen`)
  t.is(readFileSync(seen, 'utf8'), 'of-root tracked data\n')
  t.like(statSync(seen), { uid: 0, gid: 0 })
  t.deepEqual(await grants(), ['jobs: read sets/a b', 'jobs: write work/swarm-results'])
  t.deepEqual(['repo/sibling', 'repo/app/tracked', 'repo/.git/HEAD'].map(inside).filter(existsSync), [])
  t.throws(() => writeFileSync(inside('sets/a b/x'), ''), { code: 'EROFS' })

  rmSync(join(cwd, 'swarm-results'), { recursive: true })
  await swarm('map', '--name', 'm', '../sets/*/x', 'train.py', '--', 'cat', '{}')
  t.is(readFileSync(join(cwd, 'swarm-results/m/results.txt'), 'utf8'), 'data\nprint(1)\n')
  await swarm('map', 'remove', 'm')
  t.is((await grants()).length, 2)
})

confinable(`${NEEDS} MCP and both clients grant what their jobs name`, async (t) => {
  const { cwd, env, startNode, write, grants } = placeOf(t)
  write({ 'secret.env': 'WORD=hello\n' })
  await startNode()
  const options = { cwd, env: { ...env, PYTHONPATH: await clientPath() }, extendEnv: false }
  const python = `import swarm
job = swarm.start("sh", "-c", "echo $WORD > out", env_file="../secret.env", ray="none").check()
print(job.files()[0].read_text(), end="")`
  t.is((await execa('python3', ['-c', python], options)).stdout, 'hello')
  const script = `const swarm = await (await import('${import.meta.resolve('../../client/index.ts')}')).connect({ start: false })
const job = await swarm.run({ command: 'cp train.py copy', output: '../out', ray: 'none' })
await job.wait()
console.log((await job.files())[0].name)`
  t.is((await execa(process.execPath, ['-e', script], options)).stdout, 'copy')
  t.deepEqual(await grants(), ['jobs: write work/swarm-results', 'jobs: write out'])
  const agent = await startAgent(t, cwd, env)
  let said = await agent.call('run', { command: 'cp train.py of-agent', ray: 'none', minutes: 5 })
  const [id] = said.split(' ')
  while (/^next: wait/m.test(said)) said = await agent.call('wait', { id })
  t.regex(said, /has ended: .*\(exit code 0\)/)
  t.regex(await agent.call('files', { id, file: 'of-agent' }), /^\| print\(1\)$/m)
})

confinable(
  `${NEEDS} an LDAP user's ignore rules apply, and job cp writes into an output but not through its links`,
  async (t) => {
    const { dir, cwd, env, client, startNode, swarm, write } = placeOf(t)
    write({ 'anna/.config/git/ignore': 'private\n', 'work/private': '', 'canary/c': '', 'work/made/deep/a': 'a' })
    write({ 'bin/getent': `#!/bin/sh\necho anna:x:4001:4001::${dir}/anna:/bin/sh` })
    chmodSync(join(dir, 'bin/getent'), 0o755)
    symlinkSync('deep/a', join(cwd, 'made/link'))
    await execa('git', ['init', '-q'], { cwd, env })
    await startNode()
    const program = 'mkdir -p out; mv made out; ls > out/seen; echo ready; sleep 300'
    const run = start(['run', '--ray', 'none', '--output', 'out', '--', 'sh', '-c', program], {
      cwd,
      env: { ...env, SUDO_UID: '4001', PATH: `${dir}/bin:${env.PATH}` }
    })
    t.teardown(() => run.kill('SIGKILL'))
    await run.printed('stdout', /ready/)
    const [job] = JSON.stringify(await responseJson(client.jobs.$get({ query: {} }))).match(/(?<=")j-\w+/) ?? []
    await swarm('job', 'cp', `${job}:out`, '.')
    t.is(readFileSync(join(cwd, 'out/seen'), 'utf8'), 'out\ntrain.py\n')
    t.is(readFileSync(join(cwd, 'out/made/link'), 'utf8'), 'a')
    symlinkSync(join(dir, 'canary'), join(cwd, 'out/sub'))
    await start(['job', 'cp', `${job}:train.py`, 'sub'], { cwd: join(cwd, 'out'), env }).ended
    t.deepEqual(globSync('*', { cwd: join(dir, 'canary') }), ['c'])
    t.is(readFileSync(join(cwd, 'out/sub'), 'utf8'), 'print(1)\n')
  }
)

const withFuse = existsSync('/dev/fuse') ? confinable : test.skip

withFuse(`${NEEDS} [needs FUSE] a stalled grant can be removed, and does not hold up the node's end`, async (t) => {
  const { dir, client, startNode, swarm, write, grants, inside } = placeOf(t)
  write({ 'one/a': '', 'two/a': '' })
  const stop = await startNode(['--no-offer'], ['unshare', '--mount'])
  const { pid } = await responseJson(client.status.$get())
  const grantAndStall = async (name: string): Promise<void> => {
    await swarm('grant', 'add', '--write', join(dir, name))
    // Nobody answers on this descriptor.
    const fd = openSync('/dev/fuse', 'r+')
    t.teardown(() => closeSync(fd))
    const mount = `-m -t ${pid} mount -cin -t fuse -o fd=0,rootmode=40000,user_id=0,group_id=0 none`.split(' ')
    execFileSync('nsenter', [...mount, join(dir, name)], { stdio: [fd], timeout: 30_000 })
    t.true((await grants()).includes(`swarm grant: write ${name}`))
  }
  await grantAndStall('one')
  await swarm('grant', 'remove', '../one')
  t.false(existsSync(inside('one/a')))
  await grantAndStall('two')
  await stop()
})

confinable(`${NEEDS} what is hidden is refused with the fix, and grants outlast a restart`, async (t) => {
  const { dir, cwd, env, socket, client, startNode, swarm, write, inside, addData, grants } = placeOf(t)
  write({ 'set/one/in/a': 'a', 'set/two/b': 'b', 'other/c': 'c', 'canary/c': '' })
  const stop = await startNode(['--no-offer'])
  const job = { command: 'true', ray: 'none' }
  const post = async (): Promise<string> => {
    const body = JSON.stringify({ folder: cwd, job })
    return await (await unixFetch(socket)('http://localhost/v1/run/job', { method: 'POST', body })).text()
  }
  t.regex(await post(), /ERR_NOT_GRANTED.*swarm grant add \S+\/work`/)
  await swarm('grant', 'add', '.')
  t.regex(await post(), /swarm grant add --write \S+\/work\/swarm-results`/)
  await swarm('grant', 'add', '--write', 'swarm-results')
  t.regex(await post(), /"files":1/)

  symlinkSync(join(dir, 'other'), join(dir, 'set/two/in'))
  const leaves = { code: 'ERR_NOT_GRANTED', message: /two\/in leads to .*swarm grant add \S+\/other`/ }
  await t.throwsAsync(addData('set'), leaves)
  for (const pattern of ['../set/*/in/*', '../set/*/*/c', '../set/**/in/*'])
    await t.throwsAsync(responseJson(client.run.map.$post({ json: { folder: cwd, job, inputs: [pattern] } })), leaves)
  t.false(existsSync(inside('set')))
  await swarm('grant', 'add', '../other')
  t.like(await addData('set'), { files: 3 })
  await t.throwsAsync(addData('.'), { message: /contains its data directory/ })

  await swarm('grant', 'remove', '.')
  t.false(existsSync(inside('work/train.py')))
  await stop()
  await startNode(['--no-offer'])
  t.like((await responseJson(client.data.$get())).sets, [{ state: 'ready' }])
  symlinkSync(join(dir, 'canary'), join(cwd, 'swarm-results/planted'))
  const json = { folder: cwd, job: { ...job, output: 'swarm-results/planted/new' } }
  await t.throwsAsync(responseJson(client.run.job.$post({ json })), { message: /could have planted/ })
  await t.throwsAsync(addData('work/swarm-results/planted'), { message: /could have planted/ })
  t.deepEqual(globSync('**/*', { cwd: join(dir, 'canary') }), ['c'])
  const { stderr } = await start(['run', '--env-file', 'swarm-results/planted/c', '--', 'true'], { cwd, env }).ended
  t.regex(stderr, /planted\/c/)
  const check = { share: 1, program: ['cmp'] }
  await t.throwsAsync(responseJson(client.run.map.$post({ json: { folder: cwd, job, inputs: ['1..2'], check } })), {
    message: /--compare/
  })
  await swarm('data', 'remove', 'set')
  await swarm('grant', 'remove', '../other')
  t.deepEqual(await grants(), [])
})

confinable(`${NEEDS} sub-mounts are granted, and without ID mapping only public inputs are`, async (t) => {
  const { dir, cwd, client, startNode, write, addData, grants, inside } = placeOf(t)
  write({ 'set/a': 'a', 'set/ram/covered': '' })
  const mount = 'mount -t ramfs none "$0" && echo b > "$0/b" && echo c > "$0/c" && exec "$@"'
  await startNode(['--no-offer'], ['unshare', '--mount', 'sh', '-c', mount, join(dir, 'set/ram')])
  chmodSync(join(dir, 'set'), 0o755)
  await t.throwsAsync(addData('set'), { message: /no ID-mapped mounts, and not everybody can read \S+\/set\/a/ })
  chmodSync(join(dir, 'set/a'), 0o644)
  t.like(await addData('set'), { files: 3 })
  const { pid } = await responseJson(client.status.$get())
  await execa('nsenter', [
    '-m',
    '-t',
    String(pid),
    'sh',
    '-c',
    'mount -t ramfs none "$0" && umask 077 && echo > "$0/later"',
    join(dir, 'set/ram')
  ])
  await grants()
  t.false(existsSync(inside('set/ram/later')))
  chmodSync(`/proc/${pid}/root${dir}/set/ram/later`, 0o644)
  await grants()
  t.true(existsSync(inside('set/ram/later')))
  const json = { folder: cwd, job: { command: 'true', output: '../set/ram/out' } }
  await t.throwsAsync(responseJson(client.run.job.$post({ json })), { message: /no ID-mapped mounts/ })
})
