/** Reads a node's store and settings. A running node locks its database, so it is read through its API. */
import type { LoadedConfig } from '../../core/config/index.ts'
import { type ConfigRow, listConfig } from '../../core/config/options.ts'
import { DUMP_END } from '../../core/store/dump.ts'
import { openStore } from '../../core/store/store.ts'
import { responseJson, anyReleaseClient, responseBytes } from '../http/client.ts'
import { isAlive, socketPath } from '../http/socket.ts'
import { BackupError } from './format.ts'
import { checkOwnership } from '../../core/store/ownership.ts'
import { hasRootSettings } from '../../core/config/root-settings.ts'
import { trustedSettings } from '../setup/confinement.ts'

const IDLE_TIMEOUT_MS = 60_000
const PART_BYTES = 1024 * 1024

export interface BackupSource {
  dataDir: string
  settings: readonly ConfigRow[]
  dump: (signal: AbortSignal) => AsyncIterable<Uint8Array>
}

export async function findSource(loaded: LoadedConfig): Promise<BackupSource> {
  const { dataDir, apiSocket: socket = socketPath(dataDir) } = loaded.config
  if (!(await isAlive(socket))) return { dataDir, settings: listConfig(loaded), dump: () => dumpStoppedNode(dataDir) }
  const client = anyReleaseClient(socket)
  const init = { signal: AbortSignal.timeout(IDLE_TIMEOUT_MS) }
  // With --api-socket, the node's data directory can differ from the command's.
  const status = await responseJson(client.status.$get({}, { init })).catch(throwDumpFailed)
  const { settings } = await responseJson(client.settings.$get({}, { init })).catch(throwDumpFailed)
  return {
    dataDir: hasRootSettings(dataDir) ? dataDir : status.dataDir,
    settings: trustedSettings(dataDir, settings),
    dump: (signal) => dumpRunningNode(socket, signal)
  }
}

async function* dumpStoppedNode(dir: string): AsyncGenerator<Uint8Array> {
  // Opening the store could create one, which would make an unrelated directory look like a data directory.
  checkOwnership(dir)
  const store = await openStore({ dir })
  try {
    yield* store.dump()
  } finally {
    await store.close()
  }
}

async function* dumpRunningNode(socket: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  const idleTimeout = new AbortController()
  using timer = setTimeout(() => idleTimeout.abort(), IDLE_TIMEOUT_MS).unref()
  const init = { signal: AbortSignal.any([signal, idleTimeout.signal]) }
  try {
    for await (const chunk of responseBytes(anyReleaseClient(socket).store.$get({}, { init }))) {
      timer.refresh()
      yield chunk
    }
  } catch (error) {
    throwDumpFailed(error)
  }
}

function throwDumpFailed(cause?: unknown): never {
  const message =
    'the node did not send its whole database, so no backup was written: check `swarm status`, then repeat the command'
  throw new BackupError('ERR_BACKUP_INCOMPLETE', message, { cause })
}

/**
 * Splits a dump into parts of complete lines, because tar needs each entry's size up front.
 * @throws if the dump is truncated
 */
export async function* dumpParts(dump: AsyncIterable<Uint8Array>): AsyncGenerator<string[]> {
  const decoder = new TextDecoder()
  let lines: string[] = []
  let partialLine = ''
  let sizeBytes = 0
  for await (const chunk of dump) {
    const [first = '', ...laterLines] = decoder.decode(chunk, { stream: true }).split('\n')
    partialLine += first
    for (const next of laterLines) {
      lines.push(partialLine)
      partialLine = next
    }
    sizeBytes += chunk.length
    if (sizeBytes < PART_BYTES || lines.length === 0 || lines.at(-1) === DUMP_END) continue
    yield lines
    lines = []
    sizeBytes = 0
  }
  if (lines.pop() !== DUMP_END) throwDumpFailed()
  if (lines.length > 0) yield lines
}
