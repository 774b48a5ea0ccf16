/** Reads the store and the settings of a node: through its API if it runs, since it has the database locked. */
import type { LoadedConfig } from '../../core/config/index.ts'
import { type ConfigRow, listConfig } from '../../core/config/options.ts'
import { DUMP_END } from '../../core/store/dump.ts'
import { openStore } from '../../core/store/store.ts'
import { answer, apiClient, bytes, NodeAnswerError } from '../http/client.ts'
import { isAlive, socketPath } from '../http/socket.ts'
import { BackupError } from './format.ts'
import { checkOwnership } from '../../core/store/ownership.ts'
import { hasRootSettings } from '../../core/config/root-settings.ts'
import { trustedSettings } from '../setup/confinement.ts'

const SILENCE_MS = 60_000
const PART_BYTES = 1024 * 1024

export interface BackupSource {
  dataDir: string
  settings: readonly ConfigRow[]
  dump: (signal: AbortSignal) => AsyncIterable<Uint8Array>
}

export async function findSource(loaded: LoadedConfig): Promise<BackupSource> {
  const { dataDir, apiSocket: socket = socketPath(dataDir) } = loaded.config
  if (!(await isAlive(socket))) return { dataDir, settings: listConfig(loaded), dump: () => dumpStopped(dataDir) }
  const client = apiClient(socket)
  const init = { signal: AbortSignal.timeout(SILENCE_MS) }
  // With --api-socket, the node's directory can differ from the command's.
  const status = await answer(client.status.$get({}, { init })).catch(nodeFailed)
  const { settings } = await answer(client.settings.$get({}, { init })).catch(nodeFailed)
  return {
    dataDir: hasRootSettings(dataDir) ? dataDir : status.dataDir,
    settings: trustedSettings(dataDir, settings),
    dump: (signal) => dumpRunning(socket, signal)
  }
}

async function* dumpStopped(dir: string): AsyncGenerator<Uint8Array> {
  // A new store would make the directory look like a node's.
  checkOwnership(dir)
  const store = await openStore({ dir })
  try {
    yield* store.dump()
  } finally {
    await store.close()
  }
}

async function* dumpRunning(socket: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  const silent = new AbortController()
  using timer = setTimeout(() => silent.abort(), SILENCE_MS).unref()
  const init = { signal: AbortSignal.any([signal, silent.signal]) }
  try {
    for await (const chunk of bytes(apiClient(socket).store.$get({}, { init }))) {
      timer.refresh()
      yield chunk
    }
  } catch (error) {
    nodeFailed(error)
  }
}

function nodeFailed(cause?: unknown): never {
  const why =
    cause instanceof NodeAnswerError && cause.code === 'ERR_NO_ROUTE'
      ? 'the running node is too old for backups: stop or restart it'
      : 'the node did not send its whole database, so no backup was written: check `swarm status`'
  throw new BackupError('ERR_BACKUP_INCOMPLETE', `${why}, then repeat the command`, { cause })
}

/** Cuts a dump into parts of whole lines, because tar needs the size of an entry first. @throws if the dump is cut off */
export async function* dumpParts(dump: AsyncIterable<Uint8Array>): AsyncGenerator<string[]> {
  const decoder = new TextDecoder()
  let lines: string[] = []
  let rest = ''
  let sizeBytes = 0
  for await (const chunk of dump) {
    const [first = '', ...more] = decoder.decode(chunk, { stream: true }).split('\n')
    rest += first
    for (const next of more) {
      lines.push(rest)
      rest = next
    }
    sizeBytes += chunk.length
    if (sizeBytes < PART_BYTES || lines.length === 0 || lines.at(-1) === DUMP_END) continue
    yield lines
    lines = []
    sizeBytes = 0
  }
  if (lines.pop() !== DUMP_END) nodeFailed()
  if (lines.length > 0) yield lines
}
