/** The storage of a run on two members. The lead is killed, and the next attempt finds everything that was stored. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { stage } from './_shared-stage.ts'
import { NEEDS, test as it } from './_stage.ts'

/** Stores a file in each round. In a new attempt it continues with the next round, and ends after three more. */
const PROGRAM = `
import os, time, swarm
from swarm import storage
found = sorted(int(one["name"].split("/")[-1]) for one in storage.ls("run")) if storage.exists("run") else []
print("found", found, flush=True)
for n in range(len(found), len(found) + 3 if found else 2000):
    storage.put(f"run/{n}", f"round {n}")
    swarm.report(step=n, found=len(found))
    time.sleep(0.1)
storage.download("run", os.path.join(os.environ["SWARM_OUTPUT"], "run"))
`

it(`${NEEDS} files in the storage are still there after the head was killed`, async (t) => {
  const { requester, testnet } = stage
  const flags = ['--nodes', '2', '--min-nodes', '1', '--cpus', '1', '--memory', '800MB', '--ray', 'none']
  const files = ['--working-dir', stage.folder(PROGRAM), '--output', stage.output()]
  const run = stage.start(requester, ['run', ...flags, ...files, '--', 'python', 'main.py'])
  const job = await run.job()
  const { lead } = await stage.waitForProgram(requester, job)
  const isFar = ({ event, job: of, step }: { event: string; job?: string; step?: unknown }): boolean =>
    event === 'job:progress' && of === job && Number(step) >= 5
  await stage.event(requester, isFar, 'some rounds')
  await testnet.kill(lead)
  const { progress } = await stage.view(requester, job)
  const reported = progress?.step ?? 0
  t.is(progress?.peer, stage.peerOf(lead))

  const { code, stdout, stderr } = await run.ended
  t.is(code, 0, stderr)
  const [, second = ''] = [...stdout.matchAll(/found (\[.*\])/g)].map(([, list = '']) => list)
  const found = JSON.parse(second) as number[]
  t.true(found.length > reported, `${found.length} files were found, and round ${reported} had been reported`)
  t.deepEqual(found, [...found.keys()], 'no round is missing')
  const view = await stage.view(requester, job)
  t.true(view.attempt > 1)
  t.like(view.progress, { step: found.length + 2, metrics: { found: found.length } })
  const [holder] = stage.providers.filter((node) => node !== lead)
  const came = join(view.output, holder?.name ?? '', 'run')
  t.is(readdirSync(came).length, found.length + 3)
  t.is(readFileSync(join(came, String(reported)), 'utf8'), `round ${reported}`)
  t.regex((await stage.swarm(requester, 'job', 'show', job)).stdout, new RegExp(`reported +step ${found.length + 2} `))
  await testnet.start(lead)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

/** Stores a file only when it is asked to end, and takes its time for it. */
const LATE_SAVER = `
import signal, sys, time
from swarm import storage
def save(*_):
    time.sleep(2)
    storage.put("saved", "in the end")
    sys.exit(0)
if storage.exists("saved"):
    print("found", storage.get("saved"), flush=True)
    sys.exit(0)
signal.signal(signal.SIGTERM, save)
print("works", flush=True)
while True:
    time.sleep(0.1)
`

it(`${NEEDS} what a program saves while its provider stops is there for the next attempt`, async (t) => {
  const { requester } = stage
  const job = await stage.submit(requester, LATE_SAVER, { nodes: 2, needs: { minNodes: 1 }, ray: true })
  const { lead } = await stage.waitForProgram(requester, job)
  t.is((await stage.swarm(lead, 'stop', '--force')).code, 0)
  t.like(await stage.waitForEnd(requester, job), { outcome: { cause: 'succeeded' } })
  const { stdout } = await stage.swarm(requester, 'job', 'logs', job)
  t.regex(stdout, /found .*in the end/)
})
