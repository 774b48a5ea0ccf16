import { createHash } from 'node:crypto'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough, Readable, Writable } from 'node:stream'
import test from 'ava'
import type { SandboxProcess } from '../../machine/privileged/verbs.ts'
import { receiveOutput } from './pack-output.ts'

async function folder(t: { teardown(fn: () => Promise<void>): void }): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), 'swarm-ray-unit-'))
  t.teardown(() => rm(path, { recursive: true }))
  return path
}

/** A packer that writes `parts` and exits with `code`. */
function packer(parts: Buffer[], code: number): SandboxProcess & { killed: string[] } {
  const killed: string[] = []
  return {
    pid: 1,
    stdin: new Writable(),
    stdout: Readable.from(parts),
    killed,
    exited: Promise.resolve({ code, signal: null, oomKilled: false }),
    kill: (signal) => {
      killed.push(signal)
    }
  }
}

test('output is compressed, hashed and limited, and a failure leaves neither file nor packer', async (t) => {
  const file = join(await folder(t), 'out')
  const packed = await receiveOutput(packer([Buffer.alloc(5000), Buffer.alloc(5000)], 0), { file, maxBytes: 10_000 })
  t.like(packed, {
    file,
    tarBytes: 10_000,
    sha256: createHash('sha256')
      .update(await readFile(file))
      .digest('hex')
  })
  await t.throwsAsync(receiveOutput(packer([Buffer.alloc(10)], 0), { file, maxBytes: 100 }), { code: 'EEXIST' })
  t.is((await readFile(file)).length, packed.bytes, 'an existing file is kept')
  const large = packer([Buffer.alloc(4 * 2 ** 20)], 0)
  await t.throwsAsync(receiveOutput(large, { file: `${file}2`, maxBytes: 4999 }), {
    code: 'ERR_OUTPUT_TOO_LARGE',
    message: /more than 0 MiB/
  })
  t.deepEqual(large.killed, ['SIGKILL'])
  await t.throwsAsync(receiveOutput(packer([], 1), { file: `${file}2`, maxBytes: 100 }), { code: 'ERR_PACK_FAILED' })
  await t.throwsAsync(readFile(`${file}2`), { code: 'ENOENT' })
})

test('a packer that sends nothing is killed', async (t) => {
  const held = { ...packer([], 0), stdout: new PassThrough() }
  await t.throwsAsync(receiveOutput(held, { file: join(await folder(t), 'out'), maxBytes: 100 }, 20), {
    message: /no data received for 0.02 s/
  })
  t.true(held.killed.includes('SIGKILL'))
})
