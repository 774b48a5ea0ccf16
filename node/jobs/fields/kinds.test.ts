import test from 'ava'
import * as kinds from './kinds.ts'

const price = kinds.cost('credits', 0)

test('a job can have a name in any script, and none that is no name of a folder or hides what it says', (t) => {
  const read = (name: string): string | undefined => kinds.jobName.read?.(name)
  for (const name of ['train-7', 'модель', '模型_2', 'नमूना', 'μ.1', 'ä'.repeat(32)]) t.is(read(name), name)
  t.is(read('й'.normalize('NFD')), 'й', 'as keyboards write it')
  for (const name of ['', 'two words', '两\u3000个', '..', '.hidden', '-x', 'a/b', 'a\nb', 'a\u202eb', 'ä'.repeat(33)])
    t.is(read(name), undefined, JSON.stringify(name))
})

test('numbers are the same as a flag, in quotes, and as a file has them without', (t) => {
  for (const written of ['2', 2]) t.is(kinds.integer(1, 256).read?.(written), 2)
  for (const written of ['2.5', 2.5]) t.is(kinds.amount(8).read?.(written), 2.5)
  for (const written of ['0.25', 0.25]) t.is(price.read?.(written), 250_000)
  for (const written of ['2.5', 2.5, 0, '', ' ', '1e1', 257, Number.NaN])
    t.is(kinds.integer(1, 256).read?.(written), undefined)
})

test('a price with more digits than can be paid is refused instead of becoming none', (t) => {
  t.is(price.read?.('0.000001'), 1)
  for (const written of ['0.0000001', 0.0000001, 0.1234567, '1000000000', -1]) t.is(price.read?.(written), undefined)
})

test('a time of a job needs its unit', (t) => {
  t.is(kinds.time().read?.('1.5h'), 5_400_000)
  for (const written of ['90', 'h', ' 90s', '0s', '366d']) t.is(kinds.time().read?.(written), undefined, written)
})
