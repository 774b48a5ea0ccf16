/**
 * `swarm update`: summarizes what another version of Swarm changes, installs it, and restarts the running node if the
 * user agrees.
 */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { versionIn } from '../../../core/code/installed.ts'
import { defaultDataDir } from '../../../core/config/paths.ts'
import { COMMANDS_FOLDER, INSTALLED_IN, IS_PACKAGE, SUGGESTED_COMMANDS } from '../../../core/installation.ts'
import { quietly, step } from '../../setup/progress.mjs'
import type { Invocation } from '../../command/command.ts'
import { backgroundError, UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'
import { printJson, type Sink } from '../../terminal/output.ts'
import { canAsk, isInteractive } from '../../terminal/question.ts'
import { deadlineOf } from '../own-node/drain.ts'
import { askYesNo } from '../run/progress/confirm.ts'
import { isNotice, newEntries } from './changes.ts'
import { printChanges } from './changes-text.ts'
import { prepareClone } from './clone.ts'
import { preparePackage } from './package.ts'
import { restartNode, type RestartFlags } from './restart.ts'

export async function update(invocation: Invocation<RestartFlags>): Promise<number> {
  const { args, flags, output } = invocation
  const deadlineMs = deadlineOf(flags)
  const source = { root: INSTALLED_IN, isPackage: IS_PACKAGE }
  const from = await versionIn(source)
  if (!IS_PACKAGE && args[0] !== undefined)
    throw new UsageError(
      `${INSTALLED_IN} is a clone, which needs no package file`,
      `${SUGGESTED_COMMANDS.swarm} update`
    )
  const prepared = IS_PACKAGE ? await preparePackage(INSTALLED_IN, args[0]) : await prepareClone(INSTALLED_IN)
  const changes = newEntries(readFileSync(join(INSTALLED_IN, 'CHANGELOG.md'), 'utf8'), prepared.changelog)
  printChanges(output.json ? output.err : output.out, changes, prepared.changelogCommand)
  if (changes.some(isNotice) && !(await confirmUpdate(invocation))) {
    output.err.line(`nothing was changed; the version is still ${from}`)
    return ExitCode.stopped
  }
  await prepared.install()
  const to = await versionIn(source)
  if (from !== to) await updateEnvironment(invocation)
  if (!output.json) printVersion(output.out, from, to)
  const { exitCode, node } = await restartNode(invocation, deadlineMs)
  if (output.json) printJson(output, { from, to, changes, node })
  return exitCode
}

function printVersion({ line, colors }: Sink, from: string, to: string): void {
  line(from === to ? `swarm ${to} is the newest version here` : `updated swarm ${from} → ${colors.bold(to)}`)
}

/** Non-interactive runs proceed without a prompt. */
async function confirmUpdate({ flags, output }: Invocation<RestartFlags>): Promise<boolean> {
  if (flags.yes === true || !isInteractive(output)) return true
  if (!canAsk(output)) throw backgroundError('nothing was updated')
  return await askYesNo(output.err, 'Update now?', true, new AbortController().signal, true)
}

/** Reruns the provider setup for the new version, if this machine was set up before. */
async function updateEnvironment({ env, output: { err } }: Invocation<unknown>): Promise<void> {
  if (!existsSync(join(defaultDataDir(env), 'environments'))) return
  await step(SUGGESTED_COMMANDS.setup, () => quietly(join(COMMANDS_FOLDER, 'swarm'), ['setup'])).catch(
    (error: Error) => {
      err.line(`${plain(error.message)}\nto host jobs, this machine still needs: ${SUGGESTED_COMMANDS.setup}`)
    }
  )
}
