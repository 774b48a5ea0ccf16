/** A host runs, stops, restarts and deletes a friend's deputy. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { canRun, NEEDS, test } from '../guarantees/_test.ts'
import type { Variables } from '../rootless/command.ts'
import { DeputyLab, SMALL_JOB } from './_lab.ts'

let lab: DeputyLab

ava.before(async () => {
  if (!canRun) return
  lab = new DeputyLab()
  await lab.up({ env: (name): Variables => (name === 'host' ? { SWARM_DEPUTY_IDLE_MS: '5s' } : {}) })
})
ava.after.always(async () => await (lab as DeputyLab | undefined)?.down())

test(`${NEEDS} a job finishes while the laptop is off, and the idle deputy then has no process`, async (t) => {
  const { laptop } = lab
  await laptop.write({ 'main.py': "open('answer.txt', 'w').write('42')\n" })
  const submitted = await laptop.swarm('run', '-dy', '--name=first', ...SMALL_JOB, '--', 'python', 'main.py')
  t.is(submitted.code, 0, submitted.stderr + lab.deputyLogs())
  t.regex(submitted.stderr, /close/)
  await lab.stop(laptop)
  await lab.until('the deputy to stop', async () => (await lab.deputies())[0]?.state === 'idle', 90_000)
  t.like(await lab.deputies(), [{ name: 'laptop', uncollected: 1 }])
  await lab.until('its processes to end', () => lab.deputyPids().length === 0)
  await lab.start(laptop)
  await laptop.ok('job', 'result', 'first', '--output', 'first')
  t.is(readFileSync(join(laptop.place.project, 'first/gpu/answer.txt'), 'utf8'), '42')
})
