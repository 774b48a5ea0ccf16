/**
 * The state that `swarm start` passes to the confined node: the settings that root loaded, and the real destination of
 * its output.
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { deserialize, serialize } from 'node:v8'
import type { LoadedConfig } from '../../core/config/index.ts'
import { makeFolderSync } from '../../core/disk/folder.ts'
import { confinedFolder, type Handover } from '../../machine/privileged/monitor/confined.ts'
import { backgroundLog } from '../connection/connect.ts'
import { type StderrKind, stderrKind } from './log-file.ts'

export interface StartState {
  loaded: LoadedConfig
  socket: string
  stderrIs?: StderrKind
  confinementProblem?: string | undefined
}

type PackedStart = StartState & Record<'stdout' | 'stderr', Pick<NodeJS.WriteStream, 'isTTY' | 'columns'>>

/** Uses V8 serialization rather than JSON, since settings can be Infinity. */
export function packStart(loaded: LoadedConfig, socket: string): string {
  const terminalInfo = ({ isTTY, columns }: NodeJS.WriteStream) => ({ isTTY, columns })
  const stderrIs = stderrKind(backgroundLog(loaded.config.dataDir))
  const packed: PackedStart = {
    loaded,
    socket,
    stderrIs,
    stdout: terminalInfo(process.stdout),
    stderr: terminalInfo(process.stderr)
  }
  return serialize(packed).toString('base64')
}

/** Unpacks the result of `packStart` and resets the temporary directory. A confined node calls this first. */
export function resumeStart({ start, dataDir }: Handover): StartState {
  const packed = deserialize(Buffer.from(start, 'base64')) as PackedStart
  for (const name of ['stdout', 'stderr'] as const) Object.assign(process[name], packed[name])
  const tmpDir = join(confinedFolder(dataDir), 'tmp')
  rmSync(tmpDir, { recursive: true, force: true })
  makeFolderSync(tmpDir, 0o700)
  return packed
}
