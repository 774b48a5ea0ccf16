import test from 'ava'
import { dataDirs } from '../../core/disk/node-written.ts'
import { Machine, type Tree } from '../apply/_machine.ts'
import { plainSink } from '../terminal/output.ts'
import { warnOfUnapplied, warnUnlessOwnOutputs } from './unapplied.ts'

test.serial('a quiet job is warned of an old file, unless that is its own output', async (t) => {
  t.teardown(() => dataDirs.delete('socket'))
  const printedAfterTraining = async (name: string, returned: Tree): Promise<string> => {
    using machine = new Machine({ model: 'old' })
    dataDirs.set('socket', machine.dataDir)
    await machine.run([{ model: 'new' }], { name: 'train' })
    const hidden = plainSink(() => {})
    const outdated = await warnOfUnapplied(hidden, [{ dir: machine.project, job: {} }])
    const { record } = await machine.run([returned], { name })
    const lines: string[] = []
    const err = plainSink((text) => void lines.push(String(text)))
    warnUnlessOwnOutputs(err, outdated, machine.dataDir, record.job)
    return lines.join('')
  }
  t.is(await printedAfterTraining('train', { model: 'newer' }), '')
  t.regex(await printedAfterTraining('train', { score: '1' }), /your old model/)
  t.regex(await printedAfterTraining('prune', { model: 'smaller' }), /your old model/)
})
