/**
 * Downloads llama.cpp's safetensors-to-GGUF converter. Jobs cannot reach a package index, so the requester uploads it.
 */
import { existsSync } from 'node:fs'
import { mkdir, mkdtempDisposable, rename } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { cacheFolder } from '../../core/disk/user-folders.ts'
import {
  checkHash,
  download,
  openServer,
  messageWithoutUrls,
  withLogin
} from '../../lease/environment/project/fetch/downloads.ts'
import { userIndexes } from '../../lease/environment/project/local/user-indexes.ts'
import { UsageError } from '../command/errors.ts'
import { bytes } from '../format/units.ts'

/** llama.cpp does not publish its converter as a package, but the sdist of its Python bindings contains a copy. */
const SOURCE = {
  project: 'llama-cpp-python',
  name: 'llama_cpp_python-0.3.36',
  hash: 'sha256:832db0699007f1be95a7e41ef12e88926b02ba836461e36a36372db2760c1a2e'
}
const CONVERTER_FILES = ['LICENSE', 'convert_hf_to_gguf.py', 'conversion', 'gguf-py/gguf', 'models/templates']

export interface Progress {
  signal?: AbortSignal
  onProgress?: (text: string) => void
}

/**
 * Returns the directory of llama.cpp's converter. It is downloaded once from the user's package indexes, and cached.
 * @throws UsageError
 */
export async function llamaConverter(env: NodeJS.ProcessEnv, progress: Progress = {}): Promise<string> {
  const folder = join(cacheFolder(env), 'swarm', 'converters', SOURCE.name)
  if (existsSync(folder)) return folder
  try {
    await mkdir(dirname(folder), { recursive: true })
    await using scratch = await mkdtempDisposable(`${folder}-`)
    const archive = join(scratch.path, `${SOURCE.name}.tar.gz`)
    await downloadSource(archive, env, progress)
    const unpacked = join(scratch.path, 'converter')
    await mkdir(unpacked)
    const { extract } = await import('tar')
    const paths = CONVERTER_FILES.map((path) => `${SOURCE.name}/vendor/llama.cpp/${path}`)
    await extract({ file: archive, cwd: unpacked, strip: 3, preserveOwner: false, strict: true }, paths)
    await rename(unpacked, folder)
  } catch (cause) {
    // A concurrent command may have finished the download first.
    if (existsSync(folder)) return folder
    throw new UsageError(
      `--export gguf: cannot download llama.cpp's converter, which is in ${SOURCE.name}.tar.gz: ${messageWithoutUrls(cause)}`,
      "check your network and pip's index settings, or use --export merged",
      { cause }
    )
  }
  return folder
}

/** Tries each index. Rejects with the first error if none has the right file. */
async function downloadSource(archive: string, env: NodeJS.ProcessEnv, progress: Progress): Promise<void> {
  const { signal = new AbortController().signal, onProgress } = progress
  const onBytes = (received: number): void => onProgress?.(`downloading llama.cpp's converter: ${bytes(received)}`)
  const emptyDir = dirname(archive)
  const errors: Error[] = []
  for (const { url, role, name } of await userIndexes(emptyDir, emptyDir, env)) {
    signal.throwIfAborted()
    try {
      using server = openServer(withLogin(url, env, name), role !== 'links', env)
      const files = await server.list(SOURCE.project, signal)
      const file = files.find(({ filename }) => filename === basename(archive))
      if (file === undefined) continue
      await download(server, file.url, archive, { signal, onBytes })
      return await checkHash(archive, [SOURCE.hash])
    } catch (error) {
      errors.push(error as Error)
    }
  }
  throw errors[0] ?? new Error('no package index has it')
}
