/** A program gets the files that the same command would find in a local loop, or the user is told. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import test from 'ava'
import { setUp } from '../_maps.ts'

test('an input that the command names is there for each piece, and all run again if it changes', async (t) => {
  const { write, begin, ended, output } = setUp(t)
  write({ 'in/b': 'b\n', 'in/c': 'c\n', 'in/ref.txt': 'r\n', 'in/ref': 'x\n' })
  const line = 'cat {} ./in/ref.txt | tr -d "\\n"; ls in | wc -l'
  for (const ref of ['r', 's']) {
    write({ 'in/ref.txt': `${ref}\n` })
    await begin(['in/b', 'in/ref.txt', 'in/c', 'in/ref'], ['sh', '-c', line])
    await ended()
    t.is(readFileSync(join(output, 'results.txt'), 'utf8'), `b${ref}2\n${ref}${ref}1\nc${ref}2\nx${ref}2\n`)
  }
})

test('./ keeps a name from being a flag, and folders among the matches get a warning', async (t) => {
  const { write, begin, ended, output } = setUp(t)
  write({ '-n': 'a\n', 'sample/deep/b': 'b\n' })
  await begin(['./*', './-n'], ['cat', '{}'])
  t.regex(String((await ended()).warnings), /'\.\/\*' matches the directory sample, but only files can be pieces/)
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), 'a\na\n')
  await t.throwsAsync(begin(['sample/*'], ['ls', '{}']), { message: /matches the directory sample\/deep/ })
})

test('--chunk refuses a compressed file', async (t) => {
  const { dir, write, begin } = setUp(t)
  write({ 'lines.gz': '' })
  writeFileSync(join(dir, 'lines.gz'), gzipSync('a\nb\n'))
  await t.throwsAsync(begin(['lines.gz'], ['wc', '-l'], { chunk: 1 }), { message: /lines\.gz is a gzip file/ })
})
