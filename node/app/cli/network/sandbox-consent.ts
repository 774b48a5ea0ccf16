/** Decides whether the node that `swarm join` or `swarm invite` starts offers its machine, and asks if that needs consent. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { configFileOf, type LoadedConfig, patchConfigFile } from '../../../core/config/index.ts'
import { TYPED } from '../../../core/installation.ts'
import { CONSENT } from '../../../core/offering/sandbox.ts'
import type { Invocation } from '../../command/command.ts'
import { warn } from '../../terminal/output.ts'
import { askConsent, canAsk, YES_NO } from '../../terminal/question.ts'

const PATIENCE_MS = 60_000

/** Only a new node's owner is asked. `--yes` skips the question, and is no consent. */
export async function offersMachine(
  { config, sources }: Pick<LoadedConfig, 'config' | 'sources'>,
  { flags, output }: Pick<Invocation<object>, 'flags' | 'output'>
): Promise<boolean> {
  if (process.platform !== 'linux') return false
  const offers = process.getuid?.() === 0 || config.sandbox !== 'full'
  const isOpen = config.offer && sources.sandbox === 'default' && !existsSync(join(config.dataDir, 'identity.key'))
  if (!isOpen || !canAsk(output) || 'yes' in flags) return offers
  const { findParts } = await import('../../../machine/privileged/capabilities.ts')
  if ((await findParts()).missing.every((line) => !line.startsWith('root:'))) return offers
  const { err } = output
  err.line(err.colors.bold('Also run jobs on this machine? It lacks the privileges for the full sandbox.'))
  for (const line of CONSENT) err.line(`  ${line}`)
  if ((await askConsent(err, 'Yes or no? [y/N]', YES_NO, false, AbortSignal.timeout(PATIENCE_MS))) !== true) {
    err.line(`to change that later: ${TYPED.swarm} provider set --sandbox auto --offer`)
    return offers
  }
  patchConfigFile(configFileOf(config.dataDir), { sandbox: 'auto' })
  const { setUp } = await import('../../setup/setup.ts')
  // The node can join without it.
  await setUp({ ...config, sandbox: 'auto' }).catch(({ message }: Error) =>
    warn(err, `this machine cannot run jobs until \`${TYPED.setup}\` succeeds: ${message}`)
  )
  return true
}
