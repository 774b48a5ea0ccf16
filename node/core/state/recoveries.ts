/**
 * Records which corrupt files were recovered, until the owner confirms the result. A ban or a setting may have been
 * lost, so until then the node serves only its owner. The same applies to a node restored from a backup.
 */
import { existsSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { readJsonSync } from '../text/json.ts'
import { replaceFileSync } from '../disk/replace-file.ts'
import { isUnconfirmedRestore, restoredMarkerFile } from '../disk/restored.ts'
import { syncToDiskSync } from '../disk/sync.ts'

/**
 * The outcome for each file name: `restored` from its copy, `lost` if it had no good copy, or `missing` if it was
 * absent and then restored. The database may have `dropped` records, and each of its `changed` rules has an entry.
 */
export type Recoveries = Record<string, 'restored' | 'lost' | 'missing' | 'dropped' | 'changed'>

const OUTCOMES: Record<Recoveries[string], string> = {
  restored: 'was damaged and was restored from its last good copy',
  lost: 'was damaged and had no good copy, so its content is lost',
  missing: 'was missing and was restored from its last good copy (to reset it, stop the node and delete it again)',
  dropped: 'was damaged and may have lost or changed records, such as rules of datasets (see `swarm data list`)',
  changed: 'is damaged (see `swarm data list`)'
}

export const CONFIRM_COMMAND = 'swarm friend confirm'
export const CONFIRM_RESTORE_HINT = `turn the old node off, check \`swarm friends\`, then run: ${CONFIRM_COMMAND}`

function recordFile(dataDir: string): string {
  return join(dataDir, 'recovered.json')
}

/** Returns undefined if no file was recovered. A record that is itself corrupt still counts as unconfirmed. */
export function unconfirmedRecoveries(dataDir: string): Recoveries | undefined {
  return existsSync(recordFile(dataDir)) ? { ...readJsonSync<Recoveries>(recordFile(dataDir)) } : undefined
}

export function isOwnerOnly(dataDir: string): boolean {
  return existsSync(recordFile(dataDir)) || isUnconfirmedRestore(dataDir)
}

/** Whether the database may have lost rules of datasets, or leases and earnings. */
export function isStoreUnconfirmed(dataDir: string): boolean {
  return (
    isUnconfirmedRestore(dataDir) ||
    Object.keys(unconfirmedRecoveries(dataDir) ?? {}).some((name) => name.startsWith('store'))
  )
}

export function noteRecovery(file: string, outcome: Recoveries[string], part?: string): void {
  const previous = unconfirmedRecoveries(dirname(file))
  const name = part === undefined ? basename(file) : `${basename(file)}: ${part}`
  // `lost` is sticky: a later restore does not bring back the lost content.
  const updated = { ...previous, [name]: previous?.[name] === 'lost' ? 'lost' : outcome }
  replaceFileSync(recordFile(dirname(file)), `${JSON.stringify(updated)}\n`)
}

export function confirmRecoveries(dataDir: string): void {
  rmSync(recordFile(dataDir), { force: true })
  rmSync(restoredMarkerFile(dataDir), { force: true })
  syncToDiskSync(dataDir)
}

/** Warnings for the owner. Empty if there is nothing to confirm. */
export function recoveryWarnings(dataDir: string): string[] {
  const restored = `this node was restored from a backup, so it offers nothing, places no jobs and resumes no workloads; ${CONFIRM_RESTORE_HINT}`
  return [...(isUnconfirmedRestore(dataDir) ? [restored] : []), ...damageWarnings(dataDir)]
}

export function describeRecoveries(dataDir: string, recoveries: Recoveries): string[] {
  return Object.entries(recoveries).map(([name, outcome]) => `${join(dataDir, name)} ${OUTCOMES[outcome]}`)
}

function damageWarnings(dataDir: string): string[] {
  const recoveries = unconfirmedRecoveries(dataDir)
  if (recoveries === undefined) return []
  const summary = describeRecoveries(dataDir, recoveries).join('; ') || `a file in ${dataDir} was damaged`
  return [
    `${summary}; this node serves only you until you have checked \`swarm friends\` and \`swarm config\`, and run: ${CONFIRM_COMMAND}`
  ]
}
