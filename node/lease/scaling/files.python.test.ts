/** Runs the real packer and unpacker, with directories in place of sandboxes. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough, Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import test, { type ExecutionContext } from 'ava'
import type { ExecSpec, SandboxProcess } from '../../machine/privileged/verbs.ts'
import { SandboxPaths } from '../sandbox/spec.ts'
import { receiveFiles, sendFiles, type WorkerFilesOptions } from './files.ts'

function member(t: ExecutionContext, maxBytes = 1e6): WorkerFilesOptions & { output: string } {
  const root = mkdtempSync(join(tmpdir(), 'swarm-scaling-'))
  t.teardown(() => rmSync(root, { recursive: true }))
  const output = root + SandboxPaths.output
  mkdirSync(output, { recursive: true })
  symlinkSync(join(import.meta.dirname, '../../python'), root + SandboxPaths.swarm)
  const exec = async (_: string, { argv }: ExecSpec): Promise<SandboxProcess> => {
    const child = spawn('python3', ['-B', ...argv.slice(1)], { env: { ...process.env, SWARM_ROOT: root } })
    const exited = once(child, 'exit').then(() => ({ code: child.exitCode }))
    return Object.assign(child, { exited }) as unknown as SandboxProcess
  }
  const { signal } = new AbortController()
  return {
    root,
    output,
    signal,
    name: '',
    privileged: { exec },
    maxOutputBytes: () => maxBytes,
    resultFolders: () => ({})
  }
}

async function archiveOf(worker: WorkerFilesOptions): Promise<Buffer> {
  const stream = new PassThrough()
  return (await Promise.all([buffer(stream), sendFiles(worker, stream)]))[0]
}

test('each stay of a worker gets a directory of its own, unless it wrote nothing', async (t) => {
  const worker = member(t)
  const lead = member(t)
  const collect = async (): Promise<string> => await receiveFiles(lead, Readable.from(await archiveOf(worker)), 'p')
  t.is(await collect(), '')
  for (const name of ['p', 'p-2']) {
    writeFileSync(join(worker.output, 'a'), name)
    t.is(await collect(), `returned-providers/${name}`)
  }
  for (const name of ['p', 'p-2']) t.is(readFileSync(join(lead.output, 'returned-providers', name, 'a'), 'utf8'), name)
})

test('a result that is cut off, too large or incomplete leaves nothing at the lead', async (t) => {
  const worker = member(t)
  writeFileSync(join(worker.output, 'a'), Buffer.alloc(5120, 'x'))
  writeFileSync(join(worker.output, 'b'), 'b')
  const whole = await archiveOf(worker)
  execFileSync('mkfifo', [join(worker.output, 'pipe')])
  for (const [lead, archive, message] of [
    [member(t), whole.subarray(0, whole.lastIndexOf('xxxx') + 4), /interrupted/],
    [member(t, 10_000), whole, /no room/],
    [member(t), await archiveOf(worker), /cannot be packed/]
  ] as const) {
    await t.throwsAsync(receiveFiles(lead, Readable.from(archive), 'p'), { message })
    t.deepEqual(readdirSync(lead.root + SandboxPaths.ray, { recursive: true }), ['output'])
  }
})
