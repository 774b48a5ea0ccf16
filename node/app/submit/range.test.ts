import test from 'ava'
import { withRange } from '../../jobs/fields/range.ts'
import { paidUnits } from '../../jobs/prices/units.ts'
import { needsRayAtOnce } from '../../jobs/ray-hints.ts'
import { jobVolumes } from '../../jobs/volumes/job-volumes.ts'
import { modelService } from '../engines/service/model.ts'
import { ProgramJobSchema, SubmitSchema } from '../schema/jobs.ts'
import { withFlags } from './job-file.ts'
import { flagLabel } from './job/needs.ts'
import { recipeOf } from './job/recipe.ts'
import { readSubmission, type RunFlags } from './job/submission.ts'
import { describeMap } from './map.ts'

const read = (flags: RunFlags, command = ['true']) =>
  readSubmission({ workingDir: 'none', ...flags }, command, {}, false)
const accepted = (flags: RunFlags) => withRange(SubmitSchema.parse(read(flags)))
const nodes = '1..8'

test('a range needs new providers and Ray at once, and restarts only on request', (t) => {
  const { needs } = accepted({ nodes })
  t.like(needs, { nodes: 1, maxNodes: 8, minNodes: 0 })
  t.deepEqual(accepted({ maxNodes: 8 }).needs, needs)
  t.true(needsRayAtOnce(['python'], needs))
  t.is(paidUnits(needs), 8)
  t.is(accepted({ nodes: '2..8', restarts: 3 }).needs.minNodes, 2)
  t.is(accepted({ nodes, restarts: 0 }).needs.minNodes, 0)
  t.deepEqual(accepted({ nodes: '2..2' }).needs, accepted({ nodes: 2 }).needs)
})

test('a job that a stranger may join gets no default volume', (t) => {
  const hasVolume = (flags: RunFlags): boolean => 'volumes' in jobVolumes(accepted(flags), [])
  t.false(hasVolume({ nodes }) || hasVolume({ nodes: 2, minNodes: 1 }))
  t.true(hasVolume({ nodes, only: 'mine' }) && hasVolume({ minNodes: 1 }))
  t.true(hasVolume({ nodes: 4, minNodes: 2, only: 'anna' }))
  for (const only of ['anna,ben', 'mine,anna', 'friends', 'attested', 'anyone'])
    t.false(hasVolume({ nodes: 4, minNodes: 2, only }), only)
})

test('--nodes replaces the whole range of an earlier job, and --max-nodes its end', (t) => {
  const { flags } = recipeOf({ nodes }, ['true'], read({ nodes }))
  const again = (typed: RunFlags) => read(withFlags({ flags, label: flagLabel }, typed).flags).needs
  t.like(again({}), { nodes: 1, maxNodes: 8 })
  t.like(again({ nodes: 4 }), { nodes: 4, maxNodes: undefined })
  t.like(again({ nodes: '2..3' }), { nodes: 2, maxNodes: 3 })
  t.like(again({ maxNodes: 4 }), { nodes: 1, maxNodes: 4 })
})

test('a range is refused where it has no meaning', async (t) => {
  const refusals: Array<[RunFlags, RegExp]> = [
    [{ perNode: true }, /--per-node needs a fixed/],
    [{ sync: 'local' }, /--sync needs a fixed/],
    [{ ray: 'none' }, /has no Ray/],
    [{ image: '127.0.0.1:1/train' }, /has no Ray/],
    [{ maxNodes: 4 }, /already sets/],
    [{ nodes: '8..1' }, /below its start/]
  ]
  for (const [flags, message] of refusals) t.throws(() => read({ nodes, ...flags }), { message })
  for (const bad of ['0..2', '1..', '..2', '1..2..3', '1..999'])
    t.throws(() => read({ nodes: bad }), { message: /like 1..8/ })
  t.throws(() => read({ nodes }, ['mpirun', 'true']), { message: /mpirun needs a fixed/ })
  const message = /not maps, studies or services/
  t.throws(() => modelService('hf:lab/model', { nodes }, []), { message })
  await t.throwsAsync(describeMap({ fields: { nodes }, command: ['true'], env: {} }, { inputs: [] }), { message })
  t.regex(ProgramJobSchema.safeParse(read({ nodes })).error?.message ?? '', message)
})
