import test from 'ava'
import type { ProviderSettings } from '../../provider-settings.ts'
import { type Commit, NO_REQUIREMENTS } from '../../messages/messages.ts'
import { peers } from '../_fixtures.ts'
import { Net } from '../_net.ts'
import { changedSinceAward, dataProblem } from '../demands.ts'

const [a, b] = peers as [string, string]
const MIB = 1024 * 1024

test('data sets that do not fit are refused with both sizes', (t) => {
  const settings = { diskMib: 1000 } as ProviderSettings
  t.is(dataProblem(settings, { dataBytes: 0 }), undefined)
  t.is(dataProblem(settings, { dataBytes: 1000 * MIB }), undefined)
  const asked = { dataBytes: 1000 * MIB + 1 }
  t.deepEqual(dataProblem(settings, asked), {
    code: 'disk',
    field: 'dataBytes',
    asked: '1001 MiB of data',
    have: '1000 MiB for data'
  })
  t.like(dataProblem({ ...settings, dataMib: 20 }, { dataBytes: 21 * MIB }), { have: '20 MiB for data' })
  t.is(dataProblem({ ...settings, diskMib: 0, dataMib: 20 }, { dataBytes: 20 * MIB }), undefined)
})

test('a Commit with more data than its Award is refused', (t) => {
  const needs = { ...NO_REQUIREMENTS, dataBytes: 100 }
  const problemWith = (...sizes: number[]) => {
    const data = sizes.map((sizeBytes) => ({ name: 'a', sizeBytes, manifest: { sha256: '', sizeBytes: 1 } }))
    return changedSinceAward({ needs }, { egress: '', data } as unknown as Commit, 'p1')
  }
  t.is(problemWith(), undefined)
  t.is(problemWith(60, 40), undefined)
  t.like(problemWith(60, 41), {
    code: 'bad-request',
    field: 'data',
    asked: '101 bytes'
  })
})

for (const failing of [a, b])
  test(`a data set that cannot be fetched ends the attempt with that cause, before and after the start (${failing === b ? 'lead' : 'member'})`, (t) => {
    const detail = 'data set corpus: /x/b.bin changed while it was read'
    for (const started of [false, true]) {
      const net = new Net(3)
      if (!started) net.withhold = (effect, node) => effect.type === 'startWork' && node === failing
      net.form()
      const { lease, epoch } = net.node(failing).about()
      net.report(failing, { type: 'workFailed', lease, epoch, cause: 'data-failed', detail, lastLines: [] })
      net.wait(5_000)
      t.like(net.last('finish', b).outcome, { cause: 'data-failed', peer: failing, detail })
      t.deepEqual(net.phases(), ['ended', 'ended', 'ended'])
      const billed = net.sent.some(({ body }) => body.type === 'leaseEnd' && body.receipt !== undefined)
      t.is(billed, started)
    }
  })
