/** Looks for one name or ID in both places, and says which one it means. */
import { UsageError } from '../../command/errors.ts'
import { plain, shellWord } from '../../format/text.ts'
import { DEPUTY } from '../../remote/commands.ts'
import {
  choiceText,
  findAtDeputy,
  findHere,
  isIdPrefix,
  type Place,
  placeOfLatest,
  type ReadSection,
  type Work,
  type WorkKind
} from '../../remote/locate.ts'
import { type Sink, warn } from '../../terminal/output.ts'
import { HERE } from './commands.ts'
import type { DeputyWork } from './deputy-work.ts'

export interface Named {
  name: string
  here: Work | undefined
  atDeputy: Work | undefined
  /** Undefined if neither is known to have it. */
  place: Place | undefined
  /** False if the deputy may have work of this name that is later than what was found. */
  isSure: boolean
}

/** @throws UsageError if the start of an ID fits a job in each place */
export async function findNamed(deputy: DeputyWork, kinds: readonly WorkKind[], name: string): Promise<Named> {
  const here = await findHere(deputy.client, kinds, name)
  const isEnough = ({ work, knownSinceAt }: { work: Work | undefined; knownSinceAt: number }): boolean =>
    Math.max(here?.submittedAt ?? 0, work?.submittedAt ?? 0) >= knownSinceAt
  const ask: ReadSection = async (section, query) =>
    (await deputy.ask(section, query)) ?? { ...deputy.reported(section), lacks: 'any' }
  const reported = await findAtDeputy(async (section) => deputy.reported(section), kinds, name)
  // If this machine has no such name, the deputy's work is meant, and the command asks it anyway.
  const isSettled =
    (here === undefined && reported.work !== undefined) || (deputy.isReportCurrent && isEnough(reported))
  const found = isSettled ? reported : await findAtDeputy(ask, kinds, name)
  const atDeputy = found.work
  if (here !== undefined && atDeputy !== undefined && isIdPrefix(name))
    throw new UsageError(`several job IDs start with '${name}': ${here.id}, ${atDeputy.id}`)
  return { name, here, atDeputy, place: placeOfLatest(here, atDeputy), isSure: isSettled || isEnough(found) }
}

export function printChoice(err: Sink, deputy: DeputyWork, command: string, named: Named): void {
  const { here, atDeputy, place, isSure } = named
  const name = plain(named.name)
  if (place === 'here' && !isSure)
    warn(
      err,
      `'${name}' means the ${here?.kind} on this machine, but your deputy on ${deputy.host} may have a later one`
    )
  if (here === undefined || atDeputy === undefined) return
  const other = place === 'here' ? atDeputy : here
  const way =
    other.kind === 'job'
      ? `use its ID, ${other.id}`
      : `run: swarm --on ${other === here ? HERE : DEPUTY} ${command} ${shellWord(name)}`
  err.line(choiceText(name, here, atDeputy, deputy.host))
  err.line(`${err.colors.dim('→')} for the ${other.kind} on ${other === here ? 'this machine' : deputy.host}, ${way}`)
}
