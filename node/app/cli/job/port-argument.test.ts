import test from 'ava'
import { parseForward } from './port-argument.ts'

test('a port can come with the port of this machine, the rank of a provider, or both', (t) => {
  t.deepEqual(parseForward('8888'), { port: 8888 })
  t.deepEqual(parseForward('8888:1'), { port: 8888, rank: 1 })
  t.deepEqual(parseForward('80:8888'), { port: 8888, local: 80 })
  t.deepEqual(parseForward('9000:8888'), { port: 8888, local: 9000 })
  t.deepEqual(parseForward('0:8888:12'), { port: 8888, local: 0, rank: 12 })
})

test('anything else is refused with an example', (t) => {
  for (const text of [
    '',
    'http',
    '80',
    '8888:',
    ':8888',
    '70000',
    '8888:300',
    '70000:8888',
    '1:2:3:4',
    '-1',
    '9000:8888:2000'
  ])
    t.throws(() => parseForward(text), { code: 'ERR_USAGE', message: `'${text}' is not a valid port` }, text)
})
