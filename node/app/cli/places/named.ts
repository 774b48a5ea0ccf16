/** Looks for one name or ID in both places, and says which one it means. */
import { UsageError } from '../../command/errors.ts'
import { plain, shellWord } from '../../format/text.ts'
import { ago } from '../../format/units.ts'
import { DEPUTY } from '../../remote/commands.ts'
import {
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
  /** False if the deputy may have later work of this name than this machine has. */
  isSure: boolean
}

/** @throws UsageError if the start of an ID fits a job in each place */
export async function findNamed(deputy: DeputyWork, kinds: readonly WorkKind[], name: string): Promise<Named> {
  const here = await findHere(deputy.client, kinds, name)
  const isEnough = ({ work, knownSinceAt }: { work: Work | undefined; knownSinceAt: number }): boolean =>
    here === undefined || Math.max(here.submittedAt, work?.submittedAt ?? 0) >= knownSinceAt
  const ask: ReadSection = async (section, query) => (await deputy.ask(section, query)) ?? deputy.reported(section)
  const reported = await findAtDeputy(async (section) => deputy.reported(section), kinds, name)
  const found = isEnough(reported) ? reported : await findAtDeputy(ask, kinds, name)
  const atDeputy = found.work
  if (here !== undefined && atDeputy !== undefined && isIdPrefix(name))
    throw new UsageError(`several job IDs start with '${name}': ${here.id}, ${atDeputy.id}`)
  return { name, here, atDeputy, place: placeOfLatest(here, atDeputy), isSure: isEnough(found) }
}

export function printChoice(err: Sink, deputy: DeputyWork, command: string, named: Named): void {
  const { here, atDeputy, place, isSure } = named
  const name = plain(named.name)
  if (place === 'here' && !isSure)
    warn(err, `'${name}' means the ${here?.kind} on this machine, but your deputy on ${deputy.host} may have a later one`)
  if (here === undefined || atDeputy === undefined) return
  const describe = (work: Work): string =>
    `the ${work.kind}${work.kind === 'job' ? ` ${work.id}` : ''} on ${work === here ? 'this machine' : deputy.host}`
  const [chosen, other] = place === 'here' ? [here, atDeputy] : [atDeputy, here]
  const way =
    other.kind === 'job'
      ? `use its ID, ${other.id}`
      : `run: swarm --on ${other === here ? HERE : DEPUTY} ${command} ${shellWord(name)}`
  err.line(`'${name}' means ${describe(chosen)}, submitted ${ago(chosen.submittedAt, Date.now())}`)
  err.line(`${err.colors.dim('→')} for the ${other.kind} on ${other === here ? 'this machine' : deputy.host}, ${way}`)
}
