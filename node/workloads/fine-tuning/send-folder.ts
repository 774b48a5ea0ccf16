/** Copies a local directory into a running job, with the in-job helper script that `swarm job copy` uses. */
import { readdir } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { addAbortSignal, type Duplex } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { writeTar } from '../../files/archive/write-tar.ts'
import type { JobId } from '../../../protocol/messages/messages.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { SandboxPaths } from '../../lease/sandbox/spec.ts'
import { frame, FrameReader, ReceivedFrameType, SentFrameType } from '../../files/transfer/shell-frames.ts'

/** `SandboxPaths` has the well-known paths in a sandbox. `SandboxPaths.ray` is the job's home directory. */
const COPY_SCRIPT = `${SandboxPaths.swarm}/_swarm_attach/files.py`
/** The end marker that the helper expects after the last file. */
const END_MARKER = 'complete'
/** The idle timeout, because a stalled provider would hold up the other replicas. */
const IDLE_TIMEOUT_MS = 120_000
const MAX_ERROR_CHARS = 1_000

/**
 * Resolves with the directory's path in the job. The directory appears there atomically.
 * @param rank the target member; default: the lead
 * @param dir the absolute path of a directory that contains only files
 */
export async function sendFolder(
  node: Pick<SwarmNode, 'attach'>,
  { job, rank }: { job: JobId; rank: number | undefined },
  dir: string,
  cancelSignal: AbortSignal
): Promise<string> {
  const name = basename(dir)
  const { connection } = await node.attach(job, { program: 'shell', rank })
  const idleAbort = new AbortController()
  const timer = setTimeout(() => idleAbort.abort(), IDLE_TIMEOUT_MS)
  try {
    const exited = waitForExit(connection)
    exited.catch(() => {})
    addAbortSignal(AbortSignal.any([cancelSignal, idleAbort.signal]), connection)
    const argv = ['python', '-I', COPY_SCRIPT, 'receive', SandboxPaths.ray, name]
    connection.write(frame(SentFrameType.start, JSON.stringify({ argv, variables: { _SWARM_PRINTS_ROOT: '1' } })))
    const sent = pipeline(
      framesOf(dir, () => void timer.refresh()),
      connection,
      { end: false }
    )
    // If the helper exits early, its error is more informative than the broken pipe.
    await Promise.race([sent, exited])
    // A sandbox's paths may be under a root prefix (`$SWARM_ROOT`). It differs between a replica's members, but the
    // engine gets one path for all of them. So the path is relative if there is a prefix.
    return `${(await exited) ? '..' : ''}${SandboxPaths.ray}/${name}`
  } finally {
    clearTimeout(timer)
    connection.destroy()
  }
}

/** @param onChunk called when the connection accepts more data */
async function* framesOf(dir: string, onChunk: () => void): AsyncGenerator<Buffer> {
  const folder = basename(dir)
  const files = await readdir(dir)
  const entries = [
    { path: folder, type: 'folder' as const, sizeBytes: 0 },
    ...files.map((file) => ({ path: join(folder, file), type: 'file' as const, sizeBytes: 0 }))
  ]
  for await (const chunk of writeTar(dirname(dir), entries, { files: 0, bytes: 0, leftOut: [] })) {
    onChunk()
    yield frame(SentFrameType.input, chunk)
  }
  yield frame(SentFrameType.input, END_MARKER)
  yield frame(SentFrameType.inputEnd)
}

/**
 * Resolves when the helper has exited successfully, with whether its sandbox has a root prefix. The helper prints only
 * that prefix to stdout.
 */
async function waitForExit(connection: Duplex): Promise<boolean> {
  const { promise, resolve, reject } = Promise.withResolvers<boolean>()
  let hasRoot = false
  let stderr = ''
  const reader = new FrameReader((frameType, content) => {
    if (frameType === ReceivedFrameType.errors) stderr = (stderr + content.toString()).slice(0, MAX_ERROR_CHARS)
    hasRoot ||= frameType === ReceivedFrameType.output
    if (frameType !== ReceivedFrameType.exit) return
    if (content.toString() === '0') resolve(hasRoot)
    else reject(new Error(stderr.trim() === '' ? 'the copy failed in the job' : stderr.trim()))
  })
  connection.on('data', (bytes: Buffer) => reader.push(bytes))
  for (const event of ['end', 'close', 'error'] as const)
    connection.on(event, () => reject(new Error('the connection to the replica was lost')))
  return await promise
}
