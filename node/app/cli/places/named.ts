/** Says which work a name means, and how a command reaches the other. */
import { plain, shellWord } from '../../format/text.ts'
import { DEPUTY, HERE } from '../../remote/commands.ts'
import type { DeputyWork } from '../../remote/deputy-work.ts'
import { type Named, printMeaning } from '../../remote/locate.ts'
import type { Sink } from '../../terminal/output.ts'

export function printChoice(err: Sink, deputy: DeputyWork, command: string, named: Named): void {
  const { name, here, atDeputy, place } = named
  printMeaning(err, deputy, named)
  if (here === undefined || atDeputy === undefined) return
  const other = place === 'here' ? atDeputy : here
  const way =
    other.kind === 'job'
      ? `use its ID, ${other.id}`
      : `run: swarm --on ${other === here ? HERE : DEPUTY} ${command} ${shellWord(plain(name))}`
  err.line(`${err.colors.dim('→')} for the ${other.kind} on ${other === here ? 'this machine' : deputy.host}, ${way}`)
}
