import { execFileSync } from 'node:child_process'
import test from 'ava'
import { QUOTED, shellWords } from './words.ts'

const LINES = [
  String.raw`a  'b c' "d e"f ''`,
  String.raw`a\ b \; \"c it\'s`,
  String.raw`'\d+' "\d+" \\d "say \"a;b\"" 'C:\runs\'`,
  String.raw`$'a\tb\'; c'`,
  'a \\\n  b'
]

test('words are split as bash splits them, and what is quoted is no syntax', (t) => {
  for (const line of LINES) {
    const printed = execFileSync('bash', ['-c', `printf '%s\\0' ${line}`], { encoding: 'utf8' })
    t.deepEqual(shellWords(line), printed.split('\0').slice(0, -1), line)
    t.notRegex(line.replaceAll(QUOTED, ''), /[;'"\\\n]/, line)
  }
})

test('an open quote or escape gives no words', (t) => {
  for (const line of ["it's", '"a', String.raw`"a\"`, 'a\\']) t.is(shellWords(line), undefined, line)
})
