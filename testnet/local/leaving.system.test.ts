/** Providers exit within a deadline and never return. Their jobs resume elsewhere, or deliver what they have. */
import { createHash } from 'node:crypto'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { type Running, TIMEOUT_MS } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { logTail } from './node-process.ts'
import type { NodePlan } from './plan.ts'
import { until } from './process.ts'

/**
 * Runs below a shell, and saves only at SIGTERM, in a file and in the job's storage. After a restart it completes a chain
 * of 100,000 hashes.
 */
const CHAIN = `
import hashlib, json, os, signal, subprocess, sys, time, swarm
if 'below' not in sys.argv: sys.exit(subprocess.call(f'python {sys.argv[0]} below | tee train.log', shell=True))
signals = []
signal.signal(signal.SIGTERM, lambda *_: signals.append(1))
step, value = json.load(open('state.json')) if os.path.exists('state.json') else (0, '')
resumed = step > 0
if resumed: assert swarm.storage.get('weights') == value.encode() * 300_000
print('begins at', step, flush=True)
while step < 100_000:
    step, value = step + 1, hashlib.sha256(value.encode()).hexdigest()
    if not resumed: time.sleep(0.05)
    if signals:
        swarm.storage.put('weights', value.encode() * 300_000)
        with open('state.json', 'w') as file: json.dump([step, value], file)
        sys.exit(0)
print('result', value)
`

const STUBBORN = `
import os, signal, time
signal.signal(signal.SIGTERM, signal.SIG_IGN)
with open(os.environ['SWARM_OUTPUT'] + '/partial.txt', 'w') as file: file.write('so far')
print('ready', flush=True)
time.sleep(600)
`

let stage: Stage

test.before(async () => {
  if (NEEDS.includes(':')) return
  stage = await Stage.up({ providers: 2, requesters: 1, seed: 546, env: () => ({ SWARM_SHUTDOWN_TIMEOUT: '30s' }) })
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

/** Resolves with the end of its log. */
async function exited(node: NodePlan): Promise<string> {
  await until(`${node.name} to exit`, () => !stage.testnet.running(node) || undefined, TIMEOUT_MS)
  return logTail(node)
}

it(`${NEEDS} what a program saves at SIGTERM leaves the machine, even while no other provider is free`, async (t) => {
  const { requester, testnet } = stage
  const first = testnet.node(0)
  const second = testnet.node(1)
  await stage.swarm(second, 'provider', 'pause')
  const run = stage.start(requester, stage.program(CHAIN, ['--min-nodes', '1']))
  await run.waitFor('stdout', /begins at 0/)
  process.kill(testnet.pid(first), 'SIGTERM')
  await until('the shutdown', () => logTail(first).includes('SIGTERM: stopping within 30s') || undefined)
  process.kill(testnet.pid(first), 'SIGTERM')
  t.notRegex(await exited(first), /in time/)
  await stage.swarm(second, 'provider', 'resume')
  const { code, stdout, stderr } = await run.ended
  t.is(code, 0, stderr)
  let value = ''
  for (let step = 0; step < 100_000; step++) value = createHash('sha256').update(value).digest('hex')
  t.regex(stdout, new RegExp(`begins at [1-9]\\d*\\n.*result ${value}`))
})

it(`${NEEDS} after SIGUSR1, a program that ignores SIGTERM is killed in time for its files to leave`, async (t) => {
  const args = stage.program(STUBBORN, ['--grace', '5m'])
  const run = stage.start(stage.requester, args)
  const { lead } = await stage.waitForProgram(stage.requester, await run.job())
  process.kill(stage.testnet.pid(lead), 'SIGUSR1')
  t.notRegex(await exited(lead), /Debugger|in time/)
  t.is((await run.ended).code, 123)
  const files = globSync(join(args[args.indexOf('--output') + 1] ?? '', '**/partial.txt'))
  const texts = files.map((file) => readFileSync(file, 'utf8'))
  t.deepEqual(texts, ['so far'], run.stderr)
})

it(`${NEEDS} a node with --for refuses a job that would outlast it, and exits by itself`, async (t) => {
  const provider = stage.testnet.node(0)
  for (const node of stage.providers) await stage.testnet.stop(node)
  const start = (time: string): Running =>
    stage.start(provider, ['start', '--for', time], stage.dir, { SWARM_SHUTDOWN_TIMEOUT: '10s' })
  // A busy machine needs a long lifetime for the refusal, and the test waits only for the end of a short one.
  const begunAt = performance.now()
  const refusing = start('4m')
  t.teardown(() => void refusing.child.kill())
  await refusing.waitFor('stderr', /running/)
  const startupS = Math.ceil((performance.now() - begunAt) / 1000)
  const refused = await stage.swarm(provider, ...stage.program('', ['--max-time', '5m']))
  t.not(refused.code, 0)
  t.regex(refused.stderr, /--max-time/)
  refusing.child.kill()
  await refusing.ended

  // The lifetime includes the node's startup.
  const { code, stderr } = await start(`${20 + 3 * startupS}s`).ended
  t.is(code, 0, stderr)
  t.regex(stderr, /--for is almost over/)
})
