import { spawnSync } from 'node:child_process'
import test from 'ava'
import { plainSink } from '../terminal/output.ts'
import { Tail } from './tail.ts'

for (const text of ['', 'a', 'a\n', 'a\nb\nc\nd\ne\nf\ng\n', 'a\n\n\nZürich\r50%\r100%', '\n\n'])
  test(`${JSON.stringify(text)} gives what tail(1) gives, however it is split, and later output passes`, (t) => {
    const input = Buffer.from(text)
    for (const count of [0, 1, 2, 100])
      for (const size of [1, 3, 100]) {
        const written: Buffer[] = []
        const tail = new Tail(
          plainSink((data) => void written.push(Buffer.from(data))),
          count
        )
        for (let at = 0; at < input.length; at += size) tail.sink.write(input.subarray(at, at + size))
        tail.release()
        tail.sink.line('later')
        t.is(
          String(Buffer.concat(written)),
          `${String(spawnSync('tail', ['-n', String(count)], { input }).stdout)}later\n`
        )
      }
  })
