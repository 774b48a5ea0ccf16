/** Copies a folder of this machine into a running job, with the program that `swarm job copy` uses there. */
import { readdir } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { addAbortSignal, type Duplex } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { writeTar } from '../../files/archive/write-tar.ts'
import type { JobId } from '../../../protocol/messages/messages.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { Inside } from '../../lease/sandbox/spec.ts'
import { frame, FrameReader, Received, Sent } from '../../files/transfer/shell-frames.ts'

const PROGRAM = `${Inside.swarm}/_swarm_attach/files.py`
/** The program in the job looks for this behind the last file. */
const COMPLETE = 'complete'
/** A provider that takes nothing for so long holds up the other replicas. */
const MAX_SILENT_MS = 120_000
const MAX_ERROR_CHARS = 1_000

/**
 * Resolves with the absolute path in the job. The folder appears there as a whole, or not at all.
 * @param rank of the provider; without it, the folder goes to the lead
 * @param dir absolute path of a folder that has only files
 */
export async function sendFolder(
  node: Pick<SwarmNode, 'attach'>,
  { job, rank }: { job: JobId; rank: number | undefined },
  dir: string,
  left: AbortSignal
): Promise<string> {
  const name = basename(dir)
  const { connection } = await node.attach(job, { program: 'shell', rank })
  const silent = new AbortController()
  const timer = setTimeout(() => silent.abort(), MAX_SILENT_MS)
  try {
    const ended = endOf(connection)
    ended.catch(() => {})
    addAbortSignal(AbortSignal.any([left, silent.signal]), connection)
    const argv = ['python', '-I', PROGRAM, 'receive', Inside.ray, name]
    connection.write(frame(Sent.start, JSON.stringify({ argv, variables: { _SWARM_PRINTS_ROOT: '1' } })))
    const sent = pipeline(
      framesOf(dir, () => void timer.refresh()),
      connection,
      { end: false }
    )
    // If the program ends early, its reason says more than the broken pipe.
    await Promise.race([sent, ended])
    // Roots differ between the members of a replica, whose engine gets one path for all.
    return `${(await ended) ? '..' : ''}${Inside.ray}/${name}`
  } finally {
    clearTimeout(timer)
    connection.destroy()
  }
}

/** @param onPiece called when the connection has room for more */
async function* framesOf(dir: string, onPiece: () => void): AsyncGenerator<Buffer> {
  const folder = basename(dir)
  const files = await readdir(dir)
  const entries = [
    { path: folder, type: 'folder' as const, sizeBytes: 0 },
    ...files.map((file) => ({ path: join(folder, file), type: 'file' as const, sizeBytes: 0 }))
  ]
  for await (const piece of writeTar(dirname(dir), entries, { files: 0, bytes: 0, leftOut: [] })) {
    onPiece()
    yield frame(Sent.input, piece)
  }
  yield frame(Sent.input, COMPLETE)
  yield frame(Sent.inputEnd)
}

/** Resolves when the program has ended well, with whether its sandbox has a root. */
async function endOf(connection: Duplex): Promise<boolean> {
  const { promise, resolve, reject } = Promise.withResolvers<boolean>()
  let hasRoot = false
  let errors = ''
  const reader = new FrameReader((letter, content) => {
    if (letter === Received.errors) errors = (errors + content.toString()).slice(0, MAX_ERROR_CHARS)
    hasRoot ||= letter === Received.output
    if (letter !== Received.exit) return
    if (content.toString() === '0') resolve(hasRoot)
    else reject(new Error(errors.trim() === '' ? 'the copy failed in the job' : errors.trim()))
  })
  connection.on('data', (bytes: Buffer) => reader.push(bytes))
  for (const event of ['end', 'close', 'error'] as const)
    connection.on(event, () => reject(new Error('the connection to the replica was lost')))
  return await promise
}
