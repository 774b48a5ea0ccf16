import { existsSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { defaultDataDir } from '../../../core/config/paths.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { findEnvironment } from '../../../lease/environment/environment.ts'
import { allPids, commandLine, identifyProcess, signalProcess } from '../../../machine/privileged/host/process-table.ts'
import { readText } from '../../../machine/privileged/host/read.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { confinementProblem } from '../../../machine/privileged/monitor/support.ts'
import { nodeUidOf } from '../../../machine/privileged/monitor/user.ts'
import { NETNS_FOLDER } from '../../../machine/privileged/names.ts'
import { isRunning, waitForRestart } from '../../connection/node-process.ts'
import { responseJson, apiClient } from '../../http/client.ts'
import { makePlace, start } from '../_harness.ts'

const START = [
  'start',
  '--confine',
  '--no-mdns',
  '--no-public-dht',
  '--no-map-ports',
  '--listen',
  '/ip4/127.0.0.1/tcp/0'
]
const WAIT_MS = 60_000
const NEEDS = '[needs root, ID-mapped mounts, Ray]'
const canConfine = (await confinementProblem(tmpdir())) === undefined && (await findEnvironment()) !== undefined
const confinable = canConfine ? test.serial : test.skip

function placeOf(t: ExecutionContext) {
  const place = makePlace(t)
  const env = { ...place.env, XDG_DATA_HOME: dirname(defaultDataDir()) }
  const swarm = (...words: string[]) => {
    const running = start(words, { cwd: place.workDir, env })
    t.teardown(async () => {
      running.kill('SIGTERM')
      await running.ended
    })
    return running
  }
  const startNode = async (...flags: string[]) => {
    const monitor = swarm(...START, ...flags)
    await monitor.printed('stderr', /running;/)
    return monitor
  }
  const nodePid = (): number => Number(readFileSync(join(place.dataDir, 'store.pid'), 'utf8'))
  return { ...place, swarm, startNode, nodePid }
}

confinable(`${NEEDS} a detached node with its socket elsewhere gives up root, and stops`, async (t) => {
  const { swarm, dir, dataDir, nodePid } = placeOf(t)
  const socket = join(dir, 'api.sock')
  const started = await swarm(...START, '--no-offer', '--detach', '--json', '--api-socket', socket).ended
  t.is(started.code, 0, started.stderr)
  const { pid, status } = JSON.parse(started.stdout) as { pid: number; status: NodeStatus }
  const monitor = identifyProcess(pid)
  t.teardown(() => void (monitor && signalProcess(monitor, 'SIGKILL')))
  t.like(status, { pid, confined: true, installed: { newer: undefined } })
  const node = nodePid()
  t.is(statSync(`/proc/${node}`).uid, nodeUidOf(dataDir))
  t.regex((await swarm(...START).ended).stderr, /is in use/)
  t.regex((await swarm('status', '--api-socket', socket).ended).stdout, /^confined +yes/m)
  t.is((await swarm('stop', '--api-socket', socket).ended).code, 0)
  t.deepEqual([isRunning(pid), isRunning(node), existsSync(socket)], [false, false, false])
})

confinable(`${NEEDS} a provider outlives its terminal, and restarts without following a link`, async (t) => {
  const { startNode, dir, dataDir } = placeOf(t)
  const log = join(dataDir, 'node.log')
  const canary = join(dir, 'canary')
  const monitor = await startNode()
  monitor.kill('SIGHUP')
  t.true(await until(() => readText(log).includes('the terminal was closed'), WAIT_MS, 50))
  rmSync(log)
  writeFileSync(canary, '')
  symlinkSync(canary, log)
  const client = apiClient(join(dataDir, 'swarm.sock'))
  const before = await responseJson(client.status.$get())
  await responseJson(client.shutdown.$post({ json: { force: true, restart: true } }))
  t.like(await waitForRestart(client, before, log), { pid: monitor.pid, confined: true })
  monitor.kill('SIGUSR1')
  t.is((await monitor.ended).code, 0)
  t.regex(readText(log), /SIGUSR1: stopping/)
  t.is(readText(canary), '')
})

for (const victim of ['node', 'monitor'])
  confinable(`${NEEDS} if the ${victim} is killed, its job ends, and nothing stays on the host`, async (t) => {
    const { swarm, startNode, dataDir, nodePid } = placeOf(t)
    const monitor = await startNode()
    const node = nodePid()
    const program = `import time; print("at" + " work", flush=True); time.sleep(600) # ${node}`
    const run = swarm('run', '--', 'python', '-c', program)
    await run.printed('stdout', /at work/)
    run.kill('SIGKILL')
    await run.ended
    const jobRuns = (): boolean => allPids().some((pid) => commandLine(pid).includes(program))
    const owner = readFileSync(join(dataDir, 'host', 'owner'), 'utf8')
    const networks = (): string[] => readdirSync(NETNS_FOLDER).filter((name) => name.includes(owner))
    t.true(jobRuns() && networks().length > 0)
    process.kill(victim === 'node' ? node : monitor.pid, 'SIGKILL')
    t.like(await monitor.ended, victim === 'node' ? { code: 137 } : { signal: 'SIGKILL' })
    t.true(await until(() => !isRunning(node) && !jobRuns(), WAIT_MS, 50))
    if (victim === 'monitor') {
      const next = await startNode('--no-offer')
      next.kill('SIGINT')
      t.is((await next.ended).code, 0)
    }
    t.deepEqual(networks(), [])
  })

confinable(`${NEEDS} a node that cannot be confined says why, and leaves its directory as it was`, async (t) => {
  const { swarm, dir, dataDir, env } = placeOf(t)
  for (const [flag, value, reason] of [
    ['--sandbox', 'process', /needs the full sandbox/],
    ['--event-log', join(dir, 'events'), /--event-log is outside/],
    ['--api-socket', join(dataDir, 'below', 'api.sock'), /could redirect/]
  ] as const) {
    const { code, stderr } = await swarm(...START, flag, value).ended
    t.is(code, 120)
    t.regex(stderr, reason)
  }
  t.regex((await start(START, { cwd: dir, env: { ...env, HOME: dataDir } }).ended).stderr, /data directory contains/)
  const within = ['unshare', '--mount', 'sh', '-c', 'mount -t ramfs none "$0" && exec "$@"', dataDir]
  t.regex((await start(START, { cwd: dir, env, within }).ended).stderr, /cannot make an ID-mapped mount/)
  t.deepEqual(readdirSync(dataDir), [])
})
