import { PassThrough, Readable } from 'node:stream'
import test from 'ava'
import { copyOutput } from './output.ts'

test("the node's output keeps text and colours, and no other sequence, even in pieces", async (t) => {
  const to = new PassThrough()
  await copyOutput(Readable.from(['\x1b[31mé\x1b[0m\t\n', '\x1b]2;title\x07\x1b', '[21t\x9b6n']), to)
  t.is(String(to.read()), '\x1b[31mé\x1b[0m\t\n]2;title[21t6n')
})
