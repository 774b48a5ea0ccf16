/** Programs that know nothing of Swarm save their work in their folder, lose their provider, and go on elsewhere. */
import test from 'ava'
import type { LogEvent } from '../../node/core/events/events.ts'
import { programOf, signalProgram } from './_processes.ts'
import { TIMEOUT_MS } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { until } from './process.ts'

/**
 * Saves a checkpoint every 20 steps and keeps the last two, as trainers do. It goes on with the newest one that it finds. With
 * the signal it ends.
 */
const PROGRAM = `
import json, os, shutil, signal
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1})
os.makedirs('out', exist_ok=True)
rank = os.environ.get('SWARM_NODE_RANK', '0')
found = sorted(int(name.split('-')[1]) for name in os.listdir('out') if os.path.exists(f'out/{name}/state-{rank}.json'))
step = found[-1] if found else 0
if found: assert json.load(open(f'out/checkpoint-{step}/state-{rank}.json')) == {'step': step}
print('begins at', step, 'with', sorted(os.listdir(f'out/checkpoint-{step}')) if found else [], flush=True)
while signal.sigtimedwait({signal.SIGUSR1}, 0.05) is None:
    step += 1
    if step % 20 > 0: continue
    os.makedirs(f'out/checkpoint-{step}')
    with open(f'out/checkpoint-{step}/model-{rank}.bin', 'wb') as file: file.write(os.urandom(200_000))
    with open(f'out/checkpoint-{step}/state-{rank}.json', 'w') as file: json.dump({'step': step}, file)
    shutil.rmtree(f'out/checkpoint-{step - 40}', ignore_errors=True)
    print('saved', step, flush=True)
`

/** Rewrites one small file twice a second, which is half written for a part of that time. */
const REWRITER = `
import os, time
step = 0
if os.path.exists('state.txt'):
    print('found', repr(open('state.txt').read()), flush=True)
    step = int(open('state.txt').read().split()[0])
while True:
    step += 1
    with open('state.txt', 'w') as file:
        file.write(f'{step} '); file.flush(); time.sleep(0.2); file.write('whole')
    print('step', step, flush=True)
    time.sleep(0.3)
`

/** An event of a node's log. */
type Happening = Pick<LogEvent, 'event' | 'job'> & { files?: unknown; copies?: unknown }

let stage: Stage

test.before(async () => {
  if (NEEDS.includes(':')) return
  stage = await Stage.up({ providers: 3, requesters: 1, seed: 47 })
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

it(`${NEEDS} a file that is rewritten twice a second is whole and recent after a provider is replaced`, async (t) => {
  const { requester } = stage
  const run = stage.start(requester, stage.program(REWRITER, ['--min-nodes', '1']))
  const job = await run.job()
  const { lead } = await stage.waitForProgram(requester, job)
  await run.waitFor('stdout', /step 8\n/)
  const replaced = await stage.swarm(requester, 'job', 'replace', job, lead.name, '--now')
  t.is(replaced.code, 0, replaced.stderr)
  await run.waitFor('stdout', /found '.*'|from the beginning|none of its files/)
  const [, step] = /found '(\d+) whole'/.exec(run.stdout) ?? []
  t.true(Number(step) >= 8, run.stdout)
  await stage.swarm(requester, 'job', 'stop', job)
  await run.ended
})

for (const [title, flags, files] of [
  ['one provider', ['--nodes', '1'], ['model-0.bin', 'state-0.json']],
  [
    'a process on each of two providers',
    ['--nodes', '2', '--per-node'],
    ['model-0.bin', 'model-1.bin', 'state-0.json', 'state-1.json']
  ]
] as const)
  it(`${NEEDS} a program on ${title} goes on with its last checkpoint after its provider was killed`, async (t) => {
    const { requester, testnet } = stage
    const needs = [...flags, '--min-nodes', '1', '--ray', 'none', '--cpus', '1', '--memory', '500MB']
    const places = ['--working-dir', stage.folder(PROGRAM), '--output', stage.output()]
    const run = stage.start(requester, ['run', ...needs, ...places, '--', 'python', 'main.py'])
    const job = await run.job()
    const { lead, others } = await stage.waitForProgram(requester, job)
    // Both files of a checkpoint. Of two members, one may begin with the first and the other with the second, so that only with
    // two each there is one that both have, also on a second machine. For a job on one provider that is the requester's.
    const [least, machines] = others.length === 0 ? [2, 0] : [4, 2]
    for (const member of [lead, ...others]) {
      const isSaved = ({ event, job: of, files: number, copies }: Happening): boolean =>
        event === 'saving:saved' && of === job && Number(number) >= least && Number(copies) >= machines
      await stage.event(member, isSaved, `a checkpoint of ${member.name}`)
    }
    const isCopied = ({ event, job: of, files: number }: Happening): boolean =>
      event === 'storage:copied' && of === job && Number(number) >= 4
    if (others.length === 0) await stage.event(requester, isCopied, 'a copy of a checkpoint')
    await testnet.kill(lead)
    const again = /begins at [1-9]\d* with (\[.*\])/
    await run.waitFor('stdout', again)
    t.deepEqual(JSON.parse((again.exec(run.stdout)?.[1] ?? '').replaceAll("'", '"')), files)
    t.regex(run.stdout, /swarm: the program resumes from its saved files: out\/checkpoint-\d+/)
    const view = await stage.view(requester, job)
    // The signal would kill a program that has not come so far.
    await run.waitFor('stdout', new RegExp(`(?:begins at [1-9][^]*?){${view.members.length}}`))
    for (const { peer } of view.members) {
      const find = (): ReturnType<typeof programOf> => programOf(peer, job, view.attempt)
      signalProgram(await until('the program of the next attempt', find, TIMEOUT_MS))
    }
    const { code, stderr } = await run.ended
    t.is(code, 0, stderr)
  })
