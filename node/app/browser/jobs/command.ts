/** A job's command, as its requester typed it. */
import { isDevSession } from '../../../../protocol/fit/features.ts'
import { shellWord } from '../../format/text.ts'

export function commandText(command: readonly string[]): string {
  return isDevSession(command) ? 'swarm dev' : command.map(shellWord).join(' ')
}
