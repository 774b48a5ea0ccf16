/**
 * Detects a damaged copy. Copies are not flushed, because that can take minutes, so a power loss can leave their files
 * missing, empty or full of zeros.
 */
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { uptime } from 'node:os'
import { join } from 'node:path'
import { replaceFileSync } from '../disk/replace-file.ts'
import { readJsonSync } from '../text/json.ts'
import { copiedFiles } from './files.ts'
import { readManifest } from './manifest.ts'
import { areStampsCurrent, bootId, stamp, type Stamps } from './stamps.ts'

interface Integrity {
  checksum: string
  /** The metadata of the copy's own files, which spares most starts the checksum. */
  stamps: Stamps
  /** Absent once the copy has been read back after a reboot, which proves that it is on the disk. */
  written?: { bootId: string; atMs: number } | undefined
}

const INTEGRITY = 'integrity.json'

/** Records the content of a finished copy. */
export function recordIntegrity(copy: string): void {
  save(copy, { ...measure(copy), written: { bootId: bootId(), atMs: Date.now() } })
}

/**
 * Whether a copy still has its recorded content.
 * @param isThorough reads the files if their metadata cannot tell
 */
export function isIntact(copy: string, isThorough: boolean): boolean {
  try {
    const recorded = readJsonSync<Integrity>(join(copy, INTEGRITY))
    if (recorded === undefined) return false
    const mayHaveLostWrites = hasRebooted(recorded)
    if (!mayHaveLostWrites && areStampsCurrent(copy, recorded.stamps)) return true
    if (!isThorough) return false
    const current = measure(copy)
    if (current.checksum !== recorded.checksum) return false
    save(copy, { ...current, written: mayHaveLostWrites ? undefined : recorded.written })
    return true
  } catch {
    // A part of the copy is missing or unreadable.
    return false
  }
}

/** A hard link has no content of its own to lose, and its removal changes its folder's stamp. */
function measure(copy: string): Integrity {
  const isLinked = readManifest(copy)?.isLinked === true
  const listing = copiedFiles(copy)
  const stamps = (isLinked ? listing.folders : listing.files).map((path) => stamp(copy, path))
  const hash = createHash('sha256').update(JSON.stringify(listing))
  if (!isLinked) for (const path of listing.files) hash.update(readFileSync(join(copy, path)))
  return { checksum: hash.digest('hex'), stamps }
}

function save(copy: string, integrity: Integrity): void {
  replaceFileSync(join(copy, INTEGRITY), JSON.stringify(integrity), { mode: 0o644, isDurable: false })
}

function hasRebooted({ written }: Integrity): boolean {
  if (written === undefined) return false
  return written.bootId === '' ? Date.now() - written.atMs > uptime() * 1000 : written.bootId !== bootId()
}
