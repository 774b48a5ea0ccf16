/** Prompts the user to choose which providers may run their jobs. */
import { ANYONE } from '../../core/text/only.ts'
import type { Sink } from './output.ts'
import { askConsent } from './question.ts'

/** Returns a value for the `only` setting, or undefined if the user does not answer. */
export async function askAudience(err: Sink, title: string, timeoutMs: number): Promise<string | undefined> {
  err.line(err.colors.bold(title))
  err.line('  1  mine: this machine and those added with `swarm own add`')
  err.line("  2  friends: your own and your friends' machines")
  err.line('  3  anyone, including strangers, who see the paths of your project and your home')
  const choices = { 1: 'mine', 2: 'friends', 3: ANYONE, mine: 'mine', friends: 'friends', anyone: ANYONE }
  return await askConsent(err, '1, 2 or 3? [2]', choices, 'friends', AbortSignal.timeout(timeoutMs))
}
