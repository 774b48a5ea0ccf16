import test from 'ava'
import { tablePreview } from './table-preview.ts'

test('quoted cells keep their delimiters, quotes and line breaks', (t) => {
  t.deepEqual(tablePreview('a,b\r\n"Hello, world","say ""hi""\nagain"\n\n5" disk\n', ',', true), {
    heads: ['a', 'b'],
    rows: [['Hello, world', 'say "hi"\nagain'], ['5" disk']],
    isCut: false
  })
  t.deepEqual(tablePreview('a\tb\n1,5\t2', '\t', true)?.rows, [['1,5', '2']])
})

test('a row that is cut off is left out', (t) => {
  for (const rest of ['3,41', '3,"two\nlines'])
    t.deepEqual(tablePreview(`a,b\n1,2\n${rest}`, ',', false), { heads: ['a', 'b'], rows: [['1', '2']], isCut: true })
})

test('a table is cut only if it has more than 500 rows', (t) => {
  for (const count of [500, 501, 2000]) {
    const table = tablePreview(`a\n${'1\n'.repeat(count)}`, ',', true)
    t.deepEqual([table?.rows.length, table?.isCut], [500, count > 500])
  }
})

test('text that is no table gives none', (t) => {
  for (const text of ['', 'a,b\n', 'a,b\n1,2\n"open,3\n']) t.is(tablePreview(text, ',', true), undefined)
})
