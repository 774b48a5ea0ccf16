/** A requester with the macOS branches forced. */
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { MACOS_ENV } from '../../core/_macos.ts'
import { defaultDataDir } from '../../core/config/paths.ts'
import { findEnvironment } from '../../lease/environment/environment.ts'
import { makePlace, swarm } from './_harness.ts'

const LOOPBACK = {
  SWARM_PROFILE: 'testnet',
  SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
  SWARM_MDNS: 'false',
  SWARM_MAP_PORTS: 'false',
  SWARM_PUBLIC_DHT: 'false'
}
const PROVIDER = {
  XDG_DATA_HOME: dirname(defaultDataDir()),
  SWARM_SANDBOX: 'auto',
  SWARM_CPUS: '1',
  SWARM_MEMORY_MIB: '1000'
}

function machine(t: ExecutionContext, settings: NodeJS.ProcessEnv) {
  const place = makePlace(t)
  const run = (...args: string[]) =>
    swarm(args, { cwd: place.workDir, env: { ...place.env, ...LOOPBACK, ...settings } })
  t.teardown(async () => void (await run('stop', '--force')))
  async function succeed(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await run(...args)
    t.is(code, 0, `swarm ${args.join(' ')}\n${stdout}${stderr}`)
    return stdout
  }
  return { ...place, run, succeed }
}

function testIf(canRun: boolean, needs: string, title: string, body: (t: ExecutionContext) => Promise<void>): void {
  if (canRun) test(title, body)
  else test.skip(`${title} [needs ${needs}]`, body)
}

const hasRay = (await findEnvironment()) !== undefined
testIf(hasRay, 'npm run setup', "a Mac joins a friend, and gets a job's result and a map's", async (t) => {
  t.timeout(600_000)
  const provider = machine(t, PROVIDER)
  const mac = machine(t, MACOS_ENV)
  await provider.succeed('start', '--detach')
  await mac.succeed('join', /swarm-friend-\w+/.exec(await provider.succeed('invite', 'mac'))?.[0] ?? '')
  const small = ['--cpus', '1', '--memory', '300MB']
  const job = ['run', '--yes', '--ray', 'none', ...small, '--', './answer.sh']
  const script = '#!/bin/sh\necho $((6 * 7)) > answer.txt\n'

  writeFileSync(join(mac.workDir, 'answer.sh'), script.replaceAll('\n', '\r\n'), { mode: 0o755 })
  t.regex((await mac.run(...job)).stderr, /answer\.sh has Windows line endings/)

  writeFileSync(join(mac.workDir, 'answer.sh'), script)
  await mac.succeed(...job)
  const answers = globSync(join(mac.workDir, 'swarm-results/*/*/answer.txt')).map((file) => readFileSync(file, 'utf8'))
  t.deepEqual(answers, ['42\n'])
  t.is(await mac.succeed('map', ...small, 'train.py', '--', 'cat', '{}'), 'print(1)\n')
  t.notRegex(await mac.succeed('doctor'), /sudo|apt-get|--sandbox/)
  await mac.succeed('stop')
})

test('doctor gives no Linux advice, and spares the program that has the pid of a dead node', async (t) => {
  const mac = machine(t, MACOS_ENV)
  writeFileSync(join(mac.dataDir, 'store.pid'), String(process.pid))
  const { stdout } = await mac.run('doctor')
  t.regex(stdout, /this is darwin/)
  t.notRegex(stdout, /sudo|apt-get|setup|kill /)
  t.notRegex((await mac.run('doctor', '--gpu')).stdout, /sudo|apt-get|setup/)
})

const hasLsof = ['/usr/sbin/lsof', '/usr/bin/lsof'].some(existsSync)
testIf(hasLsof, 'lsof', 'doctor names the node that holds the data directory', async (t) => {
  t.timeout(300_000)
  const mac = machine(t, MACOS_ENV)
  await mac.succeed('start', '--detach')
  const { stdout } = await mac.run('doctor', '--api-socket', join(mac.dir, 'other.sock'))
  t.regex(stdout, new RegExp(`process ${readFileSync(join(mac.dataDir, 'store.pid'), 'utf8')} holds`))
})
