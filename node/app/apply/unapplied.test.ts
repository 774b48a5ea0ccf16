import { join } from 'node:path'
import test from 'ava'
import { dataDirs } from '../../core/disk/node-written.ts'
import { Machine, writeTree } from './_machine.ts'
import { findOutdated, outdatedWarning, type Upload } from './unapplied.ts'

async function unappliedWarning(upload: Upload): Promise<string | undefined> {
  return outdatedWarning(await findOutdated(upload))
}

test.serial('an upload warns of the files that it sends although a job has returned newer ones', async (t) => {
  using machine = new Machine({
    '.gitignore': '*.pt\n',
    'model.pt': 'old',
    'out/scores': 'old',
    same: 'old',
    mine: 'old'
  })
  dataDirs.set('socket', machine.dataDir)
  t.teardown(() => dataDirs.delete('socket'))
  const warning = async (include: string[] = []): Promise<string> =>
    (await unappliedWarning({ dir: machine.project, job: { include } })) ?? ''
  t.is(await warning(), '')

  const job = await machine.run([{ 'model.pt': 'new', 'out/scores': 'new', same: 'old', mine: 'new', added: 'new' }])
  writeTree(machine.project, { mine: 'edited' })
  t.regex(await warning(), new RegExp(`old out/scores, but .*: swarm job apply ${job.record.job}$`))
  t.regex(await warning(['model.pt']), /old model\.pt, out\/scores, but/)

  await machine.run([{}])
  t.regex(await warning(), /out\/scores/, 'a later job does not hide it')
  await job.apply()
  t.is(await warning(['model.pt']), '')
})

test.serial(
  'applying ends the warning about a large file with equal content, and undoing does not bring it back',
  async (t) => {
    const large = 'x'.repeat(2 << 20)
    using machine = new Machine({ 'data.npy': large, scores: 'old' })
    dataDirs.set('socket', machine.dataDir)
    t.teardown(() => dataDirs.delete('socket'))
    const job = await machine.run([{ 'data.npy': large, scores: 'new' }])
    await job.apply()
    t.is(await unappliedWarning({ dir: machine.project, job: {} }), undefined)
    await job.undo()
    t.is(await unappliedWarning({ dir: machine.project, job: {} }), undefined)
  }
)

test.serial('a job from a subdirectory is warned of the result of one that uploaded the whole project', async (t) => {
  using machine = new Machine({ 'sub/model': 'old', other: 'old' })
  dataDirs.set('socket', machine.dataDir)
  t.teardown(() => dataDirs.delete('socket'))
  await machine.run([{ 'sub/model': 'new', other: 'new' }])
  t.regex((await unappliedWarning({ dir: join(machine.project, 'sub'), job: {} })) ?? '', /old model, but/)
})
