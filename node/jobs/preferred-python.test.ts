import test from 'ava'
import { preferringPython } from './preferred-python.ts'

test("a call gets its caller's Python, unless the project excludes it", (t) => {
  const of = (packages?: { text: string; python?: string; otherPythons?: string[] }) =>
    preferringPython({ packages }, '3.13').packages
  t.deepEqual(of(), { text: '', python: '3.13', otherPythons: [] })
  t.deepEqual(of({ text: 'six', python: '3.12', otherPythons: ['3.13', '3.14'] }), {
    text: 'six',
    python: '3.13',
    otherPythons: ['3.12', '3.14']
  })
  t.deepEqual(of({ text: '', python: '3.12' }), { text: '', python: '3.12' })
})
