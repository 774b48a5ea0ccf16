/** Fixtures for the blob benchmarks: a file with its manifest, and the processes that transfer it. */
import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, open, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { buildManifest } from '../../../node/files/blob/chunker.ts'
import type { EndpointRequest, EndpointReply } from './blob-endpoint.ts'

const MIB = 1024 * 1024
const REPLY_TIMEOUT_MS = 120_000
const SCRIPT = fileURLToPath(new URL('./blob-endpoint.ts', import.meta.url))

/** A process that runs `blob-endpoint.ts`. */
export class Endpoint {
  #child: ChildProcess
  #ended: Promise<unknown>

  /** @param namespace the network namespace to run in. Defaults to this process's namespace. */
  constructor(namespace?: string) {
    const nsenterPrefix = namespace === undefined ? [] : ['nsenter', `--net=/run/netns/${namespace}`]
    const [file = '', ...argv] = [...nsenterPrefix, process.execPath, SCRIPT]
    this.#child = spawn(file, argv, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
    this.#ended = once(this.#child, 'exit')
  }

  /**
   * Sends a request and resolves with the reply. Rejects if the endpoint fails, or does not answer within two minutes.
   */
  async request(message: EndpointRequest): Promise<EndpointReply> {
    this.#child.send(message)
    const [reply] = (await once(this.#child, 'message', { signal: AbortSignal.timeout(REPLY_TIMEOUT_MS) })) as [
      EndpointReply
    ]
    if (reply.error !== undefined) throw new Error(reply.error)
    return reply
  }

  async end(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#ended
  }
}

/** A file of random bytes with its manifest, in a folder of its own. */
export interface TestFile {
  folder: string
  file: string
  /** Path of the encoded manifest. */
  manifest: string
  bytes: number
  remove: () => Promise<void>
}

/** Creates a file of `mib` MiB in the temporary directory. */
export async function makeTestFile(mib: number): Promise<TestFile> {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-bench-blob-'))
  const file = join(folder, 'file')
  const handle = await open(file, 'w')
  for (let count = 0; count < mib; count++) await handle.write(randomBytes(MIB))
  await handle.close()
  const manifest = join(folder, 'manifest')
  await writeFile(manifest, (await buildManifest([{ path: 'file', file }])).bytes)
  return { folder, file, manifest, bytes: mib * MIB, remove: () => rm(folder, { recursive: true, force: true }) }
}
