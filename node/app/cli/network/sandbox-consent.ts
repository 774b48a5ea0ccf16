/**
 * Decides whether a node started by `swarm join` or `swarm invite` becomes a provider, and asks for consent if that
 * needs a weaker sandbox.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { configFileOf, type LoadedConfig, patchConfigFile } from '../../../core/config/index.ts'
import { SUGGESTED_COMMANDS } from '../../../core/installation.ts'
import { CONSENT } from '../../../core/offering/sandbox.ts'
import type { Invocation } from '../../command/command.ts'
import { warn } from '../../terminal/output.ts'
import { askConsent, canAsk, YES_NO } from '../../terminal/question.ts'

const PROMPT_TIMEOUT_MS = 60_000

/** Prompts only for a new node. `--yes` skips the prompt, but does not count as consent. */
export async function decideWhetherToOffer(
  { config, sources }: Pick<LoadedConfig, 'config' | 'sources'>,
  { flags, output }: Pick<Invocation<object>, 'flags' | 'output'>
): Promise<boolean> {
  if (process.platform !== 'linux') return false
  const offersByDefault = process.getuid?.() === 0 || config.sandbox !== 'full'
  const isUndecided = config.offer && sources.sandbox === 'default' && !existsSync(join(config.dataDir, 'identity.key'))
  if (!isUndecided || !canAsk(output) || 'yes' in flags) return offersByDefault
  const { findPrerequisites } = await import('../../../machine/privileged/capabilities.ts')
  if ((await findPrerequisites()).missing.every((line) => !line.startsWith('root:'))) return offersByDefault
  const { err } = output
  err.line(err.colors.bold('Also run jobs on this machine? It lacks the privileges for the full sandbox.'))
  for (const line of CONSENT) err.line(`  ${line}`)
  if ((await askConsent(err, 'Yes or no? [y/N]', YES_NO, false, AbortSignal.timeout(PROMPT_TIMEOUT_MS))) !== true) {
    err.line(`to change that later: ${SUGGESTED_COMMANDS.swarm} provider set --sandbox auto --offer`)
    return offersByDefault
  }
  patchConfigFile(configFileOf(config.dataDir), { sandbox: 'auto' })
  const { setUp } = await import('../../setup/setup.ts')
  // A failed setup is only a warning, since the node can still join.
  await setUp({ ...config, sandbox: 'auto' }).catch(({ message }: Error) =>
    warn(err, `this machine cannot run jobs until \`${SUGGESTED_COMMANDS.setup}\` succeeds: ${message}`)
  )
  return true
}
