/**
 * Moves the result of a drained worker into the lead's output. It is packed and unpacked inside the two sandboxes, so
 * neither node handles a file.
 */
import { addAbortListener } from 'node:events'
import type { Readable, Writable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { ARCHIVE_LIMITS } from '../../files/archive/limits.ts'
import { ByteReader } from '../../files/blob/byte-reader.ts'
import type { JobName } from '../../machine/privileged/names.ts'
import type { Privileged } from '../../machine/privileged/verbs.ts'
import { packerSpec, type ResultFolders } from '../runtime/pack-output.ts'
import { RUNTIME_PYTHON, SandboxPaths } from '../sandbox/spec.ts'

/** The directory in the lead's output that has one directory for each returned worker. */
export const RETURNED_FOLDER = 'returned-providers'
/** Follows the archive if the packer has succeeded. */
const TRAILER = 'swarm: end of the result'
/** The share of the lead's result limit for workers' files. The rest stays for its own. */
const RESULT_SHARE = 0.5
const MAX_ANSWER_BYTES = 8192

export interface WorkerFilesOptions {
  privileged: Pick<Privileged, 'exec'>
  name: JobName
  /** The prefix of paths in the sandbox. */
  root: string
  signal: AbortSignal
  maxOutputBytes: () => number
  resultFolders: () => ResultFolders
}

/** Writes this member's result to `target`. The files stay, since the lead may fail to take them. */
export async function sendFiles(options: WorkerFilesOptions, target: Writable): Promise<void> {
  const { privileged, name, root, signal, maxOutputBytes, resultFolders } = options
  const packOptions = { ...resultFolders(), maxBytes: maxOutputBytes(), keepsFiles: true }
  const packer = await privileged.exec(name, packerSpec(root + RUNTIME_PYTHON, packOptions, root))
  const kill = (): void => packer.kill('SIGKILL')
  target.once('close', kill)
  using _ = addAbortListener(signal, kill)
  async function* archive(): AsyncGenerator<Buffer> {
    yield* packer.stdout ?? []
    if ((await packer.exited).code === 0) yield Buffer.from(TRAILER)
  }
  await pipeline(archive, target)
}

/** Unpacks what `sendFiles` wrote. Resolves with its path in this member's output, or with '' if it has no files. */
export async function receiveFiles(options: WorkerFilesOptions, source: Readable, folder: string): Promise<string> {
  const { privileged, name, root, signal, maxOutputBytes } = options
  const settings = {
    parent: `${root}${SandboxPaths.output}/${RETURNED_FOLDER}`,
    name: folder,
    scratch: root + SandboxPaths.ray,
    trailer: TRAILER,
    maxBytes: maxOutputBytes() * RESULT_SHARE,
    maxEntries: ARCHIVE_LIMITS.maxEntries * RESULT_SHARE
  }
  const script = `${root}${SandboxPaths.swarm}/_swarm_scaling/collect.py`
  const argv = [root + RUNTIME_PYTHON, '-I', '-S', script, JSON.stringify(settings)]
  const unpacker = await privileged.exec(name, { argv, env: { LANG: 'C.UTF-8' }, cwd: '/', stdout: 'pipe' })
  using _ = addAbortListener(signal, () => unpacker.kill('SIGKILL'))
  // The unpacker notices a broken stream by its missing trailer.
  pipeline(source, unpacker.stdin).catch(() => {})
  const output = unpacker.stdout && (await new ByteReader(unpacker.stdout).all(MAX_ANSWER_BYTES))
  const answer = new TextDecoder().decode(output).trim()
  if ((await unpacker.exited).code !== 0) throw new Error(answer || 'unpacking failed')
  return answer && `${RETURNED_FOLDER}/${answer}`
}
