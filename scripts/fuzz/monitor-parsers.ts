/**
 * Fuzz targets for the messages that the root monitor process receives from a confined (unprivileged) node. Each target
 * has seed inputs (`samples`), and may list tokens to insert (`words`) and the errors that it is allowed to throw
 * (`refuses`).
 */
import {
  decodeRequest,
  encodeRequest,
  RequestReader,
  WireError
} from '../../node/machine/privileged/monitor/rpc/wire.ts'
import type { Parser } from './fuzz.ts'

const name = '0123456789'
const frames = [
  encodeRequest({ id: 1, verb: 'createNetwork', args: [{ name, privateKey: new Uint8Array(32), listenPort: 51820 }] }),
  encodeRequest({ id: 2, verb: 'exec', device: 'none', args: [name, { argv: ['sh', '"[\\'], env: { A: 'ä' } }] }),
  encodeRequest({ id: 3, verb: 'attachVenv', args: [name, undefined, true, null, Infinity] })
]

const commonOptions = {
  words: [
    ...'[ ] { } , : \\'.split(' '),
    '["array",',
    '["bytes",',
    '["number",',
    '["undefined"]',
    '{"toString":',
    '"id":',
    'null'
  ],
  // Below the real request size limit, because a long request delays only the node that sent it.
  maxBytes: 2 ** 17,
  refuses: [WireError]
}

export const MONITOR_PARSERS: readonly Parser[] = [
  {
    ...commonOptions,
    name: 'monitor request',
    samples: frames.map((frame) => frame.subarray(4)),
    parse: decodeRequest
  },
  {
    ...commonOptions,
    name: 'monitor request stream',
    samples: [Buffer.concat(frames), ...frames],
    parse: (input) => {
      const reader = new RequestReader()
      for (const chunk of [input.subarray(0, 3), input.subarray(3)]) reader.read(chunk, () => {})
    }
  }
]
