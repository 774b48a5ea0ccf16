/** `swarm tune` as a child process with a node double. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import type { StudyView } from '../../../workloads/studies/view.ts'
import { makePlace, serveDouble, start, swarm } from '../_harness.ts'
import { outcome, play } from '../_play.ts'

const STUDY = `
name: digits
job: {command: python train.py, ray: none}
space: {rate: {type: float, min: 0, max: 1}}
searcher: random
metric: loss
mode: min
trials: 3
`

test('after Ctrl+C with --json, stdout has the state of the study, which continues', async (t) => {
  const place = makePlace(t)
  await serveDouble(t, place.dataDir)
  writeFileSync(join(place.workDir, 'study.yaml'), STUDY)
  const child = start(['tune', 'study.yaml', '--json'], { cwd: place.workDir, env: place.env })
  await child.printed('stderr', /digits/)
  child.kill('SIGINT')
  const { code, stdout, stderr } = await child.ended
  t.is(code, 130)
  t.regex(stderr, /swarm tune watch digits/)
  const { trials, ...study } = JSON.parse(stdout) as StudyView
  t.like(study, { name: 'digits', state: 'running', wanted: 3, metric: 'loss' })
  t.true(Array.isArray(trials))
})

test('a trial with missing files fails and names them, and stop says that an ended study is not running', async (t) => {
  const place = makePlace(t)
  const node = await serveDouble(t, place.dataDir)
  writeFileSync(join(place.workDir, 'study.yaml'), STUDY.replace('trials: 3', 'trials: 1'))
  node.state.found = { ...node.state.found, providers: [{ advert: { units: [{}] } }] as never }
  node.onSubmit = () => {
    node.push({ event: 'job:progress', number: 1, step: 1, metrics: { loss: 0.5 } })
    play(node, outcome({}), '')
    const { result } = node.state
    if (result?.providers[1] !== undefined) result.providers[1].reason = 'ckpt.pt: 600 MiB is too much'
  }
  const { code, stderr } = await swarm(['tune', 'study.yaml'], { cwd: place.workDir, env: place.env })
  t.is(code, 1, stderr)
  t.regex(stderr, /trial 0 .*failed: incomplete result: bob: ckpt\.pt: 600 MiB is too much/)

  const stopped = await swarm(['tune', 'stop', 'digits'], { cwd: place.workDir, env: place.env })
  t.is(stopped.code, 0, stopped.stderr)
  t.regex(stopped.stderr, /digits is not running: it is completed/)
})
