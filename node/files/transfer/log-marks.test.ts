import test from 'ava'
import { markAsStderr, StreamSplitter } from './log-marks.ts'

test('both streams keep their bytes, wherever the log is cut', (t) => {
  const out = ['{"a":', '\x1b[1m\xff\x1b', '\x1b_swarm:3\n\x1b_swa']
  const err = ['warning\n\x1b', '\r50%', '']
  const bytesOf = (text = ''): Buffer => Buffer.from(text, 'latin1')
  const log = Buffer.concat(out.flatMap((text, at) => [markAsStderr(bytesOf(err[at])), bytesOf(text)]))
  for (let size = 1; size <= log.length; size++) {
    const got = { out: '', err: '' }
    const splitter = new StreamSplitter((bytes, isStderr) => {
      got[isStderr ? 'err' : 'out'] += bytes.toString('latin1')
    })
    for (let at = 0; at < log.length; at += size) splitter.write(log.subarray(at, at + size))
    splitter.end()
    t.deepEqual(got, { out: out.join(''), err: err.join('') }, `pieces of ${size} bytes`)
  }
})
