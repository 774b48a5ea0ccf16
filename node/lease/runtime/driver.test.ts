import { mkdtemp, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import test from 'ava'
import type { SandboxProcess } from '../../machine/privileged/verbs.ts'
import { rayInheritableVariables, driverSpec, followDriver, summariseExit, threadVariables } from './driver.ts'

test('variables that could break Ray or run code in it reach actors through the job config', (t) => {
  const env = {
    SECRET: 's',
    LR: '0.1',
    PYTHONPATH: '/work/lib',
    LD_PRELOAD: '/work/x.so',
    RAY_PROFILING: '1',
    PATH: '/work/bin'
  }
  const ambient = rayInheritableVariables(env)
  t.deepEqual(ambient, { SECRET: 's', LR: '0.1' })
  const options = { argv: ['python', 'a.py'], env, headAddress: '100.64.255.1', logFile: '/l' }
  const spec = driverSpec(options, { PATH: '/usr/bin', HOME: '/ray' }, ambient)
  t.like(spec, { cwd: '/work', stdout: '/l', argv: ['python', 'a.py'] })
  t.like(spec.env, { ...env, HOME: '/ray', RAY_ADDRESS: '100.64.255.1:20001', SWARM_OUTPUT: '/ray/output' })
  const { SECRET, LR, ...rest } = env
  t.deepEqual(JSON.parse(spec.env['RAY_JOB_CONFIG_JSON_ENV_VAR'] ?? ''), { runtime_env: { env_vars: rest } })
  t.truthy(SECRET && LR)
})

test('a secret stays out of the job config, which Ray logs, even if its name begins like a setting', (t) => {
  const secrets = { SSL_KEY_PASSWORD: 'a', GRPC_API_TOKEN: 'b', LD_SDK_KEY: 'c', PYTHONANYWHERE_SECRET: 'd' }
  const settings = { SSL_CERT_FILE: '/work/ca.pem', RAY_TLS_SERVER_KEY: '/work/key.pem' }
  const env = { ...secrets, ...settings }
  const inherited = rayInheritableVariables(env)
  const spec = driverSpec({ argv: ['x'], env, headAddress: '100.64.255.1', logFile: '/l' }, {}, inherited)
  t.deepEqual(inherited, secrets)
  t.like(spec.env, env)
  t.deepEqual(JSON.parse(spec.env['RAY_JOB_CONFIG_JSON_ENV_VAR'] ?? ''), { runtime_env: { env_vars: settings } })
})

test('without a cluster, nothing tells `ray.init` to look for one', (t) => {
  const options = { argv: ['python'], env: { A: '1' }, headAddress: '100.64.255.1', logFile: '/log' }
  const { env } = driverSpec({ ...options, withoutCluster: true }, {}, {})
  t.deepEqual(
    Object.keys(env).filter((name) => name.startsWith('RAY_')),
    []
  )
})

test('variables that Ray has already need no job config, and a job can change SWARM_DATA but not RAY_ADDRESS', (t) => {
  const env = { LR: '0.1' }
  const options = { argv: ['x'], headAddress: '100.64.255.1', logFile: '/l' }
  t.false('RAY_JOB_CONFIG_JSON_ENV_VAR' in driverSpec({ ...options, env }, {}, env).env)
  const ranked = driverSpec({ ...options, env, own: { SWARM_NODE_RANK: '3' } }, {}, env).env
  t.is(ranked['SWARM_NODE_RANK'], '3')
  t.false(ranked['RAY_JOB_CONFIG_JSON_ENV_VAR']?.includes('SWARM_NODE_RANK') ?? false, 'actors do not get the rank')
  const changed = { RAY_ADDRESS: 'evil', SWARM_OUTPUT: '/tmp', SWARM_DATA: '/work/data' }
  t.like(driverSpec({ ...options, env: changed }, { SWARM_DATA: '/data' }, {}).env, {
    RAY_ADDRESS: '100.64.255.1:20001',
    SWARM_OUTPUT: '/ray/output',
    SWARM_DATA: '/work/data'
  })
})

test('only a program that starts before Ray is up waits for it', (t) => {
  const options = { argv: ['python', 'a.py'], env: {}, headAddress: '100.64.255.1', logFile: '/l' }
  t.is(driverSpec({ ...options, waitsForRay: true }, {}, {}).env['SWARM_WAITS_FOR_RAY'], '1')
  t.false('SWARM_WAITS_FOR_RAY' in driverSpec(options, {}, {}).env)
})

test('a program gets a thread for each leased core, unless it divides them among processes itself', (t) => {
  t.deepEqual(threadVariables(['python', 'train.py'], 12.5), { OMP_NUM_THREADS: '12' })
  t.deepEqual(threadVariables(['python', 'train.py'], 0.5), { OMP_NUM_THREADS: '1' })
  for (const argv of [
    ['torchrun', 'a.py'],
    ['python', '-m', 'torch.distributed.run', 'a.py'],
    ['/env/bin/accelerate', 'launch']
  ])
    t.deepEqual(threadVariables(argv, 8), {}, argv.join(' '))
})

test("the variables of an image come before Swarm's defaults, and those of the job before both", (t) => {
  t.deepEqual(threadVariables(['python'], 8, { OMP_NUM_THREADS: '1' }), {})
  t.deepEqual(threadVariables(['python'], 8, { MKL_NUM_THREADS: '1' }), { OMP_NUM_THREADS: '8' })
  const options = { argv: ['x'], env: { OMP_NUM_THREADS: '3' }, headAddress: '100.64.255.1', logFile: '/l' }
  const ofImage = { OMP_NUM_THREADS: '1', RAY_NUM_REDIS_GET_RETRIES: '9' }
  t.like(driverSpec(options, ofImage, {}).env, { OMP_NUM_THREADS: '3', RAY_NUM_REDIS_GET_RETRIES: '9' })
})

test('metadata reaches Ray with and without variables', (t) => {
  const options = { argv: ['x'], headAddress: '100.64.255.1', logFile: '/l', metadata: { swarm_trace: 'abc' } }
  const configOf = (env: Record<string, string>, ambient: Record<string, string>): unknown =>
    JSON.parse(driverSpec({ ...options, env }, {}, ambient).env['RAY_JOB_CONFIG_JSON_ENV_VAR'] ?? '')
  const { metadata } = options
  t.deepEqual(configOf({ A: '1' }, { A: '1' }), { metadata })
  t.deepEqual(configOf({ A: '1' }, {}), { metadata, runtime_env: { env_vars: { A: '1' } } })
})

test('the summary says how a program ended, and names limits before exit codes', (t) => {
  const exit = { code: 1, signal: null, oomKilled: false }
  t.is(summariseExit(exit, 800), 'exit code 1')
  t.is(summariseExit({ ...exit, oomKilled: true }, 800), 'out of memory: limit 800 MiB')
  t.is(
    summariseExit({ ...exit, code: 0, oomKilled: true }, 800),
    'exit code 0',
    'an actor was killed, but the program succeeded'
  )
  t.is(summariseExit({ ...exit, code: null, signal: 'SIGTERM' }, 800), 'ended by SIGTERM')
})

test('a program with a long log ends with its own exit code and last lines', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-driver-'))
  t.teardown(async () => await rm(dir, { recursive: true }))
  const logFile = join(dir, 'program.log')
  await writeFile(logFile, '')
  await truncate(logFile, 2 ** 32)
  await writeFile(logFile, '\nlast\n', { flag: 'a' })
  const exited = Promise.resolve({ code: 0, signal: null, oomKilled: false })
  const running: SandboxProcess = { pid: 1, stdin: new PassThrough(), exited, kill: () => {} }
  const driver = followDriver(running, { argv: [], env: {}, headAddress: '', logFile }, 800)
  t.like(await driver.exited, { code: 0, lastLines: ['last'] })
})

test('if Ray killed an actor for lack of memory, its message tells where', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-driver-'))
  t.teardown(() => rm(folder, { recursive: true, force: true }))
  const logFile = join(folder, 'log')
  const message = [
    'ray.exceptions.OutOfMemoryError: Memory on the node (IP: 100.64.0.2, ID: 5f) was 0.74GB used / 0.78GB limit',
    'To see more information about memory usage on this node, use `ray logs raylet.out -ip 100.64.0.2`'
  ]
  await writeFile(logFile, `${message.join('\n')}\n`)
  const end = async (code: number) => {
    const exited = Promise.resolve({ code, signal: null, oomKilled: false })
    const running = { stdin: new PassThrough(), exited } as unknown as SandboxProcess
    return await followDriver(running, { argv: [], env: {}, headAddress: '', logFile }, 800).exited
  }
  t.like(await end(1), { oomKilled: true, starvedAddress: '100.64.0.2', summary: 'out of memory: limit 800 MiB' })
  t.like(await end(0), { oomKilled: false, starvedAddress: undefined })
})
