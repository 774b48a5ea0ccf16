/** Carries `swarm start` into the confinement: the settings that root has loaded, and where its output really goes. */
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { deserialize, serialize } from 'node:v8'
import type { LoadedConfig } from '../../core/config/index.ts'
import { confinedFolder, type Handover } from '../../machine/privileged/monitor/confined.ts'
import { backgroundLog } from '../connection/connect.ts'
import { type StderrKind, stderrKind } from './log-file.ts'

export interface Start {
  loaded: LoadedConfig
  socket: string
  stderrIs?: StderrKind
}

type Packed = Start & Record<'stdout' | 'stderr', Pick<NodeJS.WriteStream, 'isTTY' | 'columns'>>

/** Not JSON, since settings can be Infinity. */
export function packStart(loaded: LoadedConfig, socket: string): string {
  const shape = ({ isTTY, columns }: NodeJS.WriteStream) => ({ isTTY, columns })
  const stderrIs = stderrKind(backgroundLog(loaded.config.dataDir))
  const packed: Packed = { loaded, socket, stderrIs, stdout: shape(process.stdout), stderr: shape(process.stderr) }
  return serialize(packed).toString('base64')
}

/** The node's first step. */
export function resumeStart({ start, dataDir }: Handover): Start {
  const packed = deserialize(Buffer.from(start, 'base64')) as Packed
  for (const name of ['stdout', 'stderr'] as const) Object.assign(process[name], packed[name])
  const temporary = join(confinedFolder(dataDir), 'tmp')
  rmSync(temporary, { recursive: true, force: true })
  mkdirSync(temporary, { recursive: true, mode: 0o700 })
  return packed
}
