/** `swarm update`: brings Swarm to another version, says what changed, and starts the running node again if the user agrees. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { versionIn } from '../../../core/code/installed.ts'
import { defaultDataDir } from '../../../core/config/paths.ts'
import { COMMANDS_FOLDER, INSTALLED_IN, IS_PACKAGE, TYPED } from '../../../core/installation.ts'
import { quietly, step } from '../../setup/progress.mjs'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { wrapped } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { printJson, type Sink } from '../../terminal/output.ts'
import { deadlineOf } from '../own-node/drain.ts'
import { type Change, newEntries } from './changes.ts'
import { updateClone } from './clone.ts'
import { updatePackage } from './package.ts'
import { restartNode, type RestartFlags } from './restart.ts'

export async function update(invocation: Invocation<RestartFlags>): Promise<number> {
  const { args, flags, output } = invocation
  const deadlineMs = deadlineOf(flags)
  const source = { root: INSTALLED_IN, isPackage: IS_PACKAGE }
  const [from, log] = [await versionIn(source), changelog()]
  if (IS_PACKAGE) await updatePackage(INSTALLED_IN, args[0])
  else if (args[0] === undefined) await updateClone(INSTALLED_IN)
  else throw new UsageError(`${INSTALLED_IN} is a clone, which needs no package file`, `${TYPED.swarm} update`)
  const to = await versionIn(source)
  if (from !== to) await updateEnvironment(invocation)
  const changes = newEntries(log, changelog())
  if (!output.json) printChanges(output.out, from, to, changes)
  const { exitCode, node } = await restartNode(invocation, deadlineMs)
  if (output.json) printJson(output, { from, to, changes, node })
  return exitCode
}

/** Brings what a provider needs to the new version, if it was set up here before. */
async function updateEnvironment({ env, output: { err } }: Invocation<unknown>): Promise<void> {
  if (!existsSync(join(defaultDataDir(env), 'environments'))) return
  await step(TYPED.setup, () => quietly(join(COMMANDS_FOLDER, 'swarm'), ['setup'])).catch((error: Error) => {
    err.line(`${plain(error.message)}\nto host jobs, this machine still needs: ${TYPED.setup}`)
  })
}

/** Packages of 0.1.0 have none. */
function changelog(): string {
  try {
    return readFileSync(join(INSTALLED_IN, 'CHANGELOG.md'), 'utf8')
  } catch {
    return ''
  }
}

function printChanges({ line, colors, width }: Sink, from: string, to: string, changes: readonly Change[]): void {
  if (from === to) return line(`swarm ${to} is the newest version here`)
  line(`updated swarm ${from} → ${colors.bold(to)}`)
  for (const [release, entries] of Map.groupBy(changes, (change) => change.release)) {
    line(`\n${colors.bold(plain(release))}`)
    for (const { text } of entries) line(`- ${wrapped(plain(text), width - 2).replaceAll('\n', '\n  ')}`)
  }
}
