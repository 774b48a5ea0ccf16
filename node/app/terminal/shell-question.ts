/** Asks what else a job may take from the user's shell. Nobody has to answer: scripts run in terminals too. */
import type { Sink } from './output.ts'
import { askConsent, YES_NO } from './question.ts'

const SILENCE_MS = 60_000
type Choices = Readonly<Record<string, boolean | 'choose' | 'always' | 'never'>>
const CHOICES: Choices = { ...YES_NO, c: 'choose', choose: 'choose', never: 'never' }

export interface SendQuestion {
  who: string
  /** What `choose` asks about, one by one. */
  labels: string[]
  /** The lines above the question. Default: the labels */
  summary?: string[]
  /** Set if strangers may receive it, for whom there is no `always`. */
  warning?: string | undefined
  /** What `always` and `never` hold for, such as `git, variables`. */
  kinds: string
}

/** Returns the chosen labels, an answer for all projects, `timeout` if nobody is there, or undefined if the question is skipped. */
export async function askToSend(
  err: Sink,
  { who, labels, summary = labels, warning, kinds }: SendQuestion,
  silenceMs = SILENCE_MS
): Promise<string[] | 'always' | 'never' | 'timeout' | undefined> {
  err.line('Your shell has more than the job gets:')
  for (const line of summary) err.line(`  ${line}`)
  if (warning !== undefined) err.line(warning)
  const [general, choices]: [string, Choices] =
    warning === undefined ? ['`always` or `never`', { ...CHOICES, always: 'always' }] : ['`never`', CHOICES]
  err.line(err.colors.dim(`Answer ${general} to decide about ${kinds} in all projects.`))
  const question = `Also send ${labels.length === 1 ? 'it' : 'these'} to ${who}? [y/N/choose]`
  const silence = AbortSignal.timeout(silenceMs)
  const answer = await askConsent(err, question, choices, false, silence)
  if (answer === undefined) return silence.aborted ? 'timeout' : undefined
  if (typeof answer === 'boolean') return answer ? labels : []
  if (answer !== 'choose') return answer
  const chosen: string[] = []
  for (const label of labels) {
    const isChosen = await askConsent(err, `  ${label}? [y/N]`, YES_NO, false, AbortSignal.timeout(silenceMs))
    if (isChosen === undefined) return undefined
    if (isChosen) chosen.push(label)
  }
  return chosen
}

/** Asks whether a job may run without paths that cannot be sent. Silence is a no. */
export async function askToRunWithout(err: Sink, labels: readonly string[]): Promise<boolean> {
  const question = `The program names ${labels.join(', ')}, outside the project. Run without ${labels.length === 1 ? 'it' : 'them'}? [y/N]`
  return (await askConsent(err, question, YES_NO, false, AbortSignal.timeout(SILENCE_MS))) === true
}
