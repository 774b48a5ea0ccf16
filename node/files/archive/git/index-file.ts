/**
 * Encodes a git index, as `gitformat-index` describes it. Git itself would record this machine's inodes and ctimes, so
 * that the job's git would take every file for touched, and the same project would not give the same archive.
 */
import { hash } from 'node:crypto'
import { bytesOf } from '../byte-names.ts'
import type { TrackedFile } from './state.ts'

const ENTRY_OFFSETS = { mtime: 8, mode: 24, size: 36, id: 40 }
const MAX_NAME_LENGTH = 0xfff
const STAGE_SHIFT = 12
const IS_EXTENDED = 0x4000
const SKIP_WORKTREE = 0x4000
const INTENT_TO_ADD = 0x2000

export type Algorithm = 'sha1' | 'sha256'

/** Git does not read a file that still has the size and time of `seen`. */
export function encodeIndex(files: readonly TrackedFile[], algorithm: Algorithm): Buffer {
  const header = Buffer.alloc(12)
  header.write('DIRC')
  header.writeUInt32BE(files.some((file) => extendedFlagsOf(file) !== 0) ? 3 : 2, 4)
  header.writeUInt32BE(files.length, 8)
  const body = Buffer.concat([header, ...files.map(encodeEntry)])
  return Buffer.concat([body, hash(algorithm, body, 'buffer')])
}

function extendedFlagsOf({ status }: TrackedFile): number {
  if (status === 'unchecked') return SKIP_WORKTREE
  return status === 'intended' ? INTENT_TO_ADD : 0
}

function encodeEntry(file: TrackedFile): Buffer {
  const { mode, id, stage, seen } = file
  const name = bytesOf(file.path)
  const extendedFlags = extendedFlagsOf(file)
  const flagsAt = ENTRY_OFFSETS.id + id.length / 2
  const nameAt = flagsAt + (extendedFlags === 0 ? 2 : 4)
  // One to eight NUL bytes end the name.
  const entry = Buffer.alloc((nameAt + name.length + 8) & ~7)
  entry.writeUInt32BE(Math.floor((seen?.mtimeMs ?? 0) / 1000) >>> 0, ENTRY_OFFSETS.mtime)
  entry.writeUInt32BE(mode, ENTRY_OFFSETS.mode)
  entry.writeUInt32BE((seen?.sizeBytes ?? 0) >>> 0, ENTRY_OFFSETS.size)
  entry.write(id, ENTRY_OFFSETS.id, 'hex')
  const flags = (stage << STAGE_SHIFT) | Math.min(name.length, MAX_NAME_LENGTH)
  entry.writeUInt16BE(extendedFlags === 0 ? flags : flags | IS_EXTENDED, flagsAt)
  if (extendedFlags !== 0) entry.writeUInt16BE(extendedFlags, flagsAt + 2)
  name.copy(entry, nameAt)
  return entry
}
