/** Converts the state files about other nodes. */
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { readState, writeState } from '../../core/state/state-files.ts'
import type { Migration } from './migration.ts'

interface OldToken {
  createdAt?: number
  machines: Array<{ peer: string }>
  absent?: string[]
}

interface OldTokens {
  tokens: OldToken[]
  attestedTokens?: OldToken[]
  revoked?: string[]
  stays?: object[]
}

/**
 * Up to 0.8.0, tokens for attested machines had a list of their own, and the times of a machine's stay were not stored.
 * It gets the longest that is possible.
 */
export async function convertTokens({ dataDir }: Pick<Migration, 'dataDir'>): Promise<void> {
  const file = join(dataDir, 'tokens.json')
  const stored = readState<OldTokens>(file)
  if (stored === undefined || stored.stays !== undefined) return
  const { attestedTokens = [], ...rest } = stored
  const tokens = [...stored.tokens, ...attestedTokens]
  const leftAt = Math.ceil(statSync(file).mtimeMs)
  const stays = [
    ...(stored.revoked ?? []).map((peer) => ({ peer, joinedAt: 0, leftAt })),
    ...tokens.flatMap(({ createdAt: joinedAt = 0, machines, absent = [] }) => [
      ...absent.map((peer) => ({ peer, joinedAt, leftAt })),
      ...machines.map(({ peer }) => ({ peer, joinedAt }))
    ])
  ]
  writeState(file, { ...rest, tokens, stays })
}
