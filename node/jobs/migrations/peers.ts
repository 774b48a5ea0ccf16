/** Converts the state files about other nodes. */
import { join } from 'node:path'
import { readState, writeState } from '../../core/state/state-files.ts'
import type { Migration } from './migration.ts'

/** Up to 0.8.0, tokens for attested machines had a list of their own. */
export async function convertTokens({ dataDir }: Pick<Migration, 'dataDir'>): Promise<void> {
  const file = join(dataDir, 'tokens.json')
  const stored = readState<{ tokens: object[]; attestedTokens?: object[] }>(file)
  if (stored?.attestedTokens === undefined) return
  const { tokens, attestedTokens, ...rest } = stored
  writeState(file, { tokens: [...tokens, ...attestedTokens], ...rest })
}
