import test from 'ava'
import { EscapeKeys } from './escape-keys.ts'
import { FrameReader } from '../../../files/transfer/shell-frames.ts'
import { parseHost, sshHost } from './ssh-host.ts'

test('frames arrive whole, wherever the connection has cut them', (t) => {
  const bytes = Buffer.from('o\0\0\0\x05helloe\0\0\0\0x\0\0\0\x02-9o\0\0\0\x01!', 'latin1')
  for (const size of [1, 3, 7, bytes.length]) {
    const got = { o: '', x: [] as string[] }
    const reader = new FrameReader((letter, content) => {
      if (letter === 'o') got.o += content.toString()
      if (letter === 'x') got.x.push(content.toString())
    })
    for (let at = 0; at < bytes.length; at += size) reader.push(bytes.subarray(at, at + size))
    t.deepEqual(got, { o: 'hello!', x: ['-9'] })
  }
})

test('~. leaves only at the start of a line, and all other keys reach the job', (t) => {
  let left = 0
  const type = (...parts: string[]): string => {
    const keys = new EscapeKeys(() => left++)
    return parts.map((part) => keys.filter(Buffer.from(part)).toString()).join('')
  }
  t.is(type('cd ~.', '\r~', 'a\r~~.\r', 'é'), 'cd ~.\r~a\r~.\ré')
  t.is(left, 0)
  t.is(type('ls\r', '~', '.rest'), 'ls\r')
  t.is(left, 1)
})

test('ssh names a job, and one of its providers', (t) => {
  t.deepEqual(parseHost(sshHost('my.run')), { job: 'my.run' })
  t.deepEqual(parseHost(sshHost('train', 2)), { job: 'train', rank: '2' })
  t.deepEqual(parseHost('rank1.train'), { job: 'rank1.train' })
})
