/** `--check` blames no honest provider, and says what it could not confirm. */
import test from 'ava'
import { needs, setUp } from '../_maps.ts'
import type { MapSubmission } from '../maps.ts'

const check = { share: 1 }

test('files and log lines from before a loop make no provider wrong', async (t) => {
  const { node, write, begin, ended } = setUp(t)
  node.room = 3
  write({
    'main.py': `
import logging, pathlib, swarm, time
logging.basicConfig(filename='run.log')
logging.warning('loaded')
pathlib.Path('labels').write_text('cat')
for piece in swarm.pieces():
    time.sleep(0.1)
    logging.warning(piece.word)
    pathlib.Path(f'out-{piece.word}').write_text(piece.word)
    piece.done(piece.word)
`
  })
  await begin(['1..30'], ['python3', 'main.py'], { check })
  const view = await ended()
  t.like(view, { state: 'completed', done: 30, wrongProviders: [], redone: 0 })
  t.notRegex(String(view.warnings), /different results/)
})

test('a difference that no third provider settles fails the map, and only --no-strict reuses its results', async (t) => {
  const { node, begin, ended } = setUp(t)
  // Each provider has a working directory of its own.
  const command = ['sh', '-c', 'sleep 0.1; echo "$PWD"']
  await begin(['1..30'], command, { check })
  const { checked, warnings, hazards } = await ended()
  if (checked === 0) return void t.regex(String(warnings), /compared no results/)
  t.like(hazards, [{ code: 'disputed', kind: 'wrong', fails: true }])
  node.room = 1
  const job = { needs, command, strict: false } as unknown as MapSubmission['job']
  t.like(await begin(['1..30'], command, { check, job }), { done: 30, strict: false })
  t.like(await ended(), { state: 'completed', hazards: [{ code: 'disputed', fails: undefined }] })
  t.like(await begin(['1..30'], command, { check }), { done: 0, strict: true })
})

test('a map with one provider says that nothing was checked', async (t) => {
  const { node, begin, ended } = setUp(t)
  node.room = 1
  await begin(['1..2'], ['echo', '{}'], { check })
  t.regex(String((await ended()).warnings), /--check compared no results/)
})

test('checks that lose their second provider are counted in a warning', async (t) => {
  const { node, begin, until, ended, dir, write } = setUp(t)
  await begin(['1..100'], ['sh', '-c', '[ -e "$0/hurry" ] || sleep 0.5; echo $1', dir, '{}'], { check })
  await until(({ checked }) => checked > 0)
  node.room = 1
  node.end('j-1', 'stopped')
  write({ hurry: '' })
  t.regex(String((await ended()).warnings), /--check skipped \d+ of \d+ checks/)
})
