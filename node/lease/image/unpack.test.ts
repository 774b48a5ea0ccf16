import { existsSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough, Readable } from 'node:stream'
import test from 'ava'
import { ImageUseErrorCode } from './errors.ts'
import { unpackLayer } from './unpack.ts'

test('root takes over no link that was made in the place of a layer', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-unpack-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const file = join(dir, 'layer.tar')
  writeFileSync(file, 'anything')
  const privileged = {
    build: async ({ folder }: { folder: string }) => {
      symlinkSync(tmpdir(), join(folder, 'layer'))
      const exited = Promise.resolve({ code: 0, signal: null, oomKilled: false })
      return { pid: 0, stdin: new PassThrough().resume(), stdout: Readable.from(['done\n']), exited, kill: () => {} }
    },
    destroy: async () => {}
  }
  const folder = join(dir, 'new')
  const target = join(dir, 'target')
  const { signal } = new AbortController()
  await t.throwsAsync(
    unpackLayer({ name: 'layers/000.tar', file }, { privileged, folder, target, maxBytes: 100, signal }),
    { code: ImageUseErrorCode.broken }
  )
  t.false(existsSync(target) || existsSync(folder))
})

test('a program that is still busy with a layer is ended when nobody needs the layer any more', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-unpack-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const file = join(dir, 'layer.tar')
  writeFileSync(file, 'anything')
  const exited = Promise.withResolvers<{ code: null; signal: 'SIGKILL'; oomKilled: boolean }>()
  const stopping = new AbortController()
  const stdout = new PassThrough()
  const privileged = {
    build: async () => {
      const stdin = new PassThrough().resume()
      stdin.once('end', () => stopping.abort(new Error('nobody waits')))
      return { pid: 0, stdin, stdout, exited: exited.promise, kill: () => {} }
    },
    destroy: async () => {
      stdout.end()
      exited.resolve({ code: null, signal: 'SIGKILL', oomKilled: false })
    }
  }
  const where = { folder: join(dir, 'new'), target: join(dir, 'target'), maxBytes: 100, signal: stopping.signal }
  await t.throwsAsync(unpackLayer({ name: 'layers/000.tar', file }, { privileged, ...where }), {
    message: 'nobody waits'
  })
})
