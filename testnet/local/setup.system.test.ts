/** Setup scripts: when their result is reused, and how they go together with Ray, checkpoints and deletion. */
import { globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { TIMEOUT_MS } from './_running.ts'
import { until } from './process.ts'

const cache = mkdtempSync(join(tmpdir(), 'swarm-setup-'))
const RANDOM = 'cat /proc/sys/kernel/random/uuid > ~/id'
let stage: Stage

test.before(async () => {
  const env = () => ({ SWARM_ENVIRONMENTS_DIR: cache, PIP_CONFIG_FILE: '/dev/null', PIP_NO_INDEX: '1' })
  if (!NEEDS.includes(':')) stage = await Stage.up({ providers: 2, requesters: 1, seed: 52, env })
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
  rmSync(cache, { recursive: true, force: true })
})

/** Each provider has its own results. `cleanUp` starts the other one again. */
async function leaveOneProvider(): Promise<void> {
  await stage.testnet.stop(stage.providers[1]!)
}

async function run(dir: string, flags: string[], program = 'cat ~/id') {
  const common = ['--quiet', '--ray', 'none', '--memory', '500MB', '-C', dir, '-o', stage.output()]
  const { code, stdout, stderr } = await stage.swarm(
    stage.requester,
    'run',
    ...common,
    ...flags,
    '--',
    'sh',
    '-c',
    program
  )
  if (code !== 0) throw new Error(stderr)
  return stdout
}

it(`${NEEDS} Ray's tasks on all members find what the script made there`, async (t) => {
  const program = `
import ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy as On
ray.init()
read = ray.remote(num_cpus=0)(lambda: int(open('/work/made').read()))
print(sorted(ray.get([read.options(scheduling_strategy=On(node['NodeID'], False)).remote() for node in ray.nodes()])))`
  const flags = ['--nodes', '2', '--setup', 'echo $SWARM_NODE_RANK > made']
  const { stdout, stderr } = await stage.swarm(stage.requester, ...stage.program(program, flags, { ray: true }))
  t.regex(stdout, /\[0, 1\]/, stderr)
  const ranks = await run(stage.folder(''), [...flags, '--per-node'], 'echo has $(cat made)')
  t.deepEqual(ranks.match(/has \d/g)?.toSorted(), ['has 0', 'has 1'])
})

it(`${NEEDS} on another provider, a checkpoint replaces the file that the script writes`, async (t) => {
  const program = `
import time
print('found', open('state').read(), flush=True)
with open('state', 'w') as file: file.write('trained')
print('written', flush=True)
time.sleep(600)`
  const flags = ['--min-nodes', '1', '--setup', 'echo fresh > state']
  const running = stage.start(stage.requester, stage.program(program, flags))
  const job = await running.job()
  await running.waitFor('stdout', /found fresh[^]*written/)
  const { lead } = await stage.waitForProgram(stage.requester, job)
  await stage.event(lead, (event) => event.event === 'saving:saved' && event.job === job, 'the checkpoint')
  await stage.swarm(stage.requester, 'job', 'replace', job, lead.name, '--now')
  await running.waitFor('stdout', /written[^]*written/)
  t.regex(running.stdout, /found trained/)
  await stage.swarm(stage.requester, 'job', 'stop', job)
  await running.ended
})

it(`${NEEDS} a restored result equals what the script left`, async (t) => {
  await leaveOneProvider()
  const dir = stage.folder('text')
  const setup = `${RANDOM}; mkdir -p a/b a/empty; mv main.py a/b/$'\\xff'; echo x > a/f; ln a/f hard; ln -s a/f soft
    chmod 555 a/b; echo y > /tmp/y; echo z > $SWARM_OUTPUT/z; rm /env/bin/ray`
  const look = `cat ~/id a/b/*; ls /env/bin; find * /tmp/y $SWARM_OUTPUT/z -printf '%p %M %n %T@ %l\\n' | sort`
  t.is(await run(dir, ['--setup', setup], look), await run(dir, ['--setup', setup], look))
})

it(`${NEEDS} with declared inputs, everything that the script depends on still runs it again`, async (t) => {
  await leaveOneProvider()
  const dir = stage.folder('')
  const data = stage.folder('1')
  for (const name of ['a.c', 'named.txt', 'patched.cfg']) writeFileSync(join(dir, name), '1')
  const setup = `${RANDOM}; cat named.txt; echo more >> *.cfg`
  const flags = ['--setup', setup, '--setup-inputs', '*.c', '--data', `d=${data}`]
  const seen = [await run(dir, flags)]
  writeFileSync(join(dir, 'main.py'), '# edited')
  t.is(await run(dir, flags), seen[0]!)
  for (const file of [`${dir}/.b.c`, `${dir}/named.txt`, `${dir}/patched.cfg`, `${data}/main.py`]) {
    writeFileSync(file, '2')
    seen.push(await run(dir, flags))
  }
  seen.push(await run(dir, [...flags, '-e', 'LEVEL=2']))
  t.deepEqual([...new Set(seen)], seen)
  await t.throwsAsync(run(dir, [...flags, '--setup-inputs', 'typo']), { message: /no uploaded file matches .* typo/ })
})

it(`${NEEDS} nothing is kept after a deletion, with --forget, or of a script that starts a process`, async (t) => {
  await leaveOneProvider()
  const dir = stage.folder('')
  const kept = (): string[] => globSync(join(cache, '*-setup-*'))
  const before = kept()
  await run(dir, ['--setup', `${RANDOM}; sleep 600 &`])
  t.deepEqual(kept(), before)
  const first = await run(dir, ['--setup', RANDOM])
  t.true(kept().length > before.length)
  t.not(await run(dir, ['--setup', RANDOM, '--forget']), first)
  await until('the deletion', () => kept().every((path) => before.includes(path)) || undefined, TIMEOUT_MS)
})

it(`${NEEDS} the script's temporary files may exceed /tmp, and the program finds those that stay`, async (t) => {
  await leaveOneProvider()
  const large = 'f=$(mktemp); fallocate -l $(($(df -k --output=size /tmp | tail -1) + 1024))K $f; rm $f'
  const flags = ['--setup', `${large}; cat /proc/sys/kernel/random/uuid > $TMPDIR/id`]
  const dir = stage.folder('')
  const first = await run(dir, flags, 'cat $TMPDIR/id')
  t.regex(first, /^[\da-f-]{36}$/m)
  t.is(await run(dir, flags, 'cat $TMPDIR/id'), first)
})
