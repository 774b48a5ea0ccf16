/**
 * Remembers which damaged files were replaced, until the owner has confirmed the result. A ban or a setting may be missing from
 * it, so meanwhile the node serves nobody else. The same holds for a node that was restored from a backup.
 */
import { existsSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { readJsonSync } from '../text/json.ts'
import { replaceFileSync } from './replace-file.ts'
import { isUnconfirmedRestore, restoredNote } from './restored.ts'
import { syncToDiskSync } from './sync.ts'

/** What became of each damaged file, by its name. It is `lost` if it had no good copy, and `missing` if it was gone and restored. */
export type Recoveries = Record<string, 'restored' | 'lost' | 'missing'>

const OUTCOMES: Record<Recoveries[string], string> = {
  restored: 'was damaged and was restored from its last good copy',
  lost: 'was damaged and had no good copy, so its content is lost',
  missing: 'was missing and was restored from its last good copy (to reset it, stop the node and delete it again)'
}

export const CONFIRM = 'swarm friend confirm'
export const CONFIRM_RESTORE = `turn the old node off, check \`swarm friends\`, then run: ${CONFIRM}`

function noteIn(dataDir: string): string {
  return join(dataDir, 'recovered.json')
}

/** Undefined if no file was replaced. A note that is damaged itself still counts. */
export function unconfirmedRecoveries(dataDir: string): Recoveries | undefined {
  return existsSync(noteIn(dataDir)) ? { ...readJsonSync<Recoveries>(noteIn(dataDir)) } : undefined
}

export function isOwnerOnly(dataDir: string): boolean {
  return existsSync(noteIn(dataDir)) || isUnconfirmedRestore(dataDir)
}

export function noteRecovery(file: string, outcome: Recoveries[string]): void {
  const before = unconfirmedRecoveries(dirname(file))
  const name = basename(file)
  // A later copy does not bring back what was lost before.
  const all = { ...before, [name]: before?.[name] === 'lost' ? 'lost' : outcome }
  replaceFileSync(noteIn(dirname(file)), `${JSON.stringify(all)}\n`)
}

export function confirmRecoveries(dataDir: string): void {
  rmSync(noteIn(dataDir), { force: true })
  rmSync(restoredNote(dataDir), { force: true })
  syncToDiskSync(dataDir)
}

/** What the owner has to know. Empty if there is nothing to confirm. */
export function recoveryWarnings(dataDir: string): string[] {
  const restored = `this node was restored from a backup, so it offers nothing, places no jobs and resumes no workloads; ${CONFIRM_RESTORE}`
  return [...(isUnconfirmedRestore(dataDir) ? [restored] : []), ...damageWarnings(dataDir)]
}

function damageWarnings(dataDir: string): string[] {
  const recoveries = unconfirmedRecoveries(dataDir)
  if (recoveries === undefined) return []
  const parts = Object.entries(recoveries).map(([name, outcome]) => `${join(dataDir, name)} ${OUTCOMES[outcome]}`)
  const what = parts.join('; ') || `a file in ${dataDir} was damaged`
  return [
    `${what}; this node serves only you until you have checked \`swarm friends\` and \`swarm config\`, and run: ${CONFIRM}`
  ]
}
