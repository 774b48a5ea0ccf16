/** `swarm consent` shows and forgets the answers about what jobs may take from the user's shell. */
import { existsSync, realpathSync } from 'node:fs'
import { resolve } from 'node:path'
import { projectRoot } from '../../../files/archive/upload-root.ts'
import { forgetApprovals } from '../../apply/ledger.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { findNode } from '../../connection/connect.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { ALL, type Answer, audienceText, changeAnswers, readAnswers, subjectText } from '../../submit/shell/consent.ts'
import { printJson } from '../../terminal/output.ts'

export async function showConsent({ flags, env, output }: Invocation<object>): Promise<void> {
  const answers = readAnswers((await findNode(flags, env)).dataDir)
  if (output.json) return printJson(output, { answers })
  if (answers.length === 0) return output.err.line('no answers are remembered')
  for (const [project, all] of Map.groupBy(answers, (answer) => answer.project)) {
    output.out.line(project === ALL ? 'all projects' : plain(project))
    for (const [heading, group] of Map.groupBy(all, headingOf))
      output.out.line(`  ${plain(`${heading}: ${group.map(subjectText).join(', ')}`)}`)
  }
}

/** @throws UsageError if the project has no answers, since a mistyped path must not look like success */
export async function forgetConsent({ flags, args, env, output }: Invocation<{ all?: true }>): Promise<void> {
  if (flags.all === true && args.length > 0) throw new UsageError('--all takes no directory', 'remove one of them')
  const { dataDir } = await findNode(flags, env)
  const path = resolve(args[0] ?? '.')
  const projects = existsSync(path) ? [realpathSync(path), projectRoot(path, env)] : [path]
  const isMeant = ({ project }: Answer): boolean => flags.all === true || projects.includes(project)
  const forgotten = readAnswers(dataDir).filter(isMeant)
  const total = forgotten.length + forgetApprovals(dataDir, flags.all === true ? undefined : projects)
  if (forgotten.length > 0) await changeAnswers(dataDir, (answers) => answers.filter((answer) => !isMeant(answer)))
  if (total === 0 && flags.all !== true)
    throw new UsageError(
      `no answers are remembered for ${plain(path)}`,
      '`swarm consent` lists the projects; `swarm consent forget --all` also forgets the answers for all projects'
    )
  if (output.json) return printJson(output, { forgotten })
  output.err.line(`forgot ${count(total, 'answer')}; submitted jobs and their re-runs keep their flags`)
}

function headingOf({ isAllowed, audience, expiresAt }: Answer): string {
  const limit = expiresAt === undefined ? '' : ', for an hour after no answer'
  return `${isAllowed ? 'send' : 'do not send'} to ${audienceText([audience])} (network ${audience.network})${limit}`
}
