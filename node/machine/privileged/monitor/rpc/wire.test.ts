import test from 'ava'
import { decodeRequest, encodeRequest, MAX_REQUEST_BYTES, type Request, RequestReader, WireError } from './wire.ts'

const request = (id: number, ...args: unknown[]): Request => ({ id, verb: 'exec', device: undefined, args })
const REFUSED = { instanceOf: WireError }

test('requests arrive unchanged, wherever the stream is cut', (t) => {
  const sent = [
    request(1, Buffer.of(0, 255), undefined, null, Infinity, ['bytes', 'AA=='], []),
    request(2, JSON.parse('{"__proto__":{"ä":1}}'), `\\"${'['.repeat(20)}`)
  ]
  const stream = Buffer.concat(sent.map(encodeRequest))
  for (let size = 1; size <= stream.length; size++) {
    const reader = new RequestReader()
    const got: Request[] = []
    for (let at = 0; at < stream.length; at += size) reader.read(stream.subarray(at, at + size), (one) => got.push(one))
    t.deepEqual(got, sent)
  }
})

test('size, depth and ids are checked, and a sender learns of the limits before it sends', (t) => {
  const read = (bytes: Buffer) => () => new RequestReader().read(bytes, () => {})
  t.throws(read(Buffer.of(0, 64, 0, 1)), REFUSED)
  t.throws(read(Buffer.alloc(4)), REFUSED)
  t.throws(read(Buffer.concat([request(1), request(1)].map(encodeRequest))), REFUSED)
  t.throws(() => decodeRequest(Buffer.from(`${'{"a":'.repeat(20_000)}1${'}'.repeat(20_000)}`)), REFUSED)
  t.throws(() => encodeRequest(request(1, 'x'.repeat(MAX_REQUEST_BYTES))), REFUSED)
  t.throws(
    () =>
      encodeRequest(
        request(
          1,
          Array.from({ length: 60_000 }, () => ({}))
        )
      ),
    REFUSED
  )
})
