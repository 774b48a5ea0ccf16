/** Programs that know nothing of Swarm save their work in their folder, lose their provider, and go on elsewhere. */
import test from 'ava'
import { NEEDS, Stage, test as it } from './_stage.ts'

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

let stage: Stage

test.before(async () => {
  if (NEEDS.includes(':')) return
  stage = await Stage.up({ providers: 2, requesters: 1, seed: 47 })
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
  t.regex(run.stderr, /swarm: the program resumes from its saved files: state\.txt/)
  t.notRegex(run.stdout, /swarm: /)
  await stage.swarm(requester, 'job', 'stop', job)
  await run.ended
})
