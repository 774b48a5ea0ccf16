/** Asks what else a job may take from the user's shell. Nobody has to answer: scripts run in terminals too. */
import type { Sink } from './output.ts'
import { askConsent, YES_NO } from './question.ts'

const SILENCE_MS = 60_000
const CHOICES: Readonly<Record<string, boolean | 'choose'>> = { ...YES_NO, c: 'choose', choose: 'choose' }

export interface SendQuestion {
  who: string
  /** What `choose` asks about, one by one. */
  labels: string[]
  /** The lines above the question. Default: the labels */
  summary?: string[]
  warning?: string | undefined
}

/** Returns the chosen labels, `timeout` if nobody is there, or undefined if the question is skipped. */
export async function askToSend(
  err: Sink,
  { who, labels, summary = labels, warning }: SendQuestion,
  silenceMs = SILENCE_MS
): Promise<string[] | 'timeout' | undefined> {
  err.line('Your shell has more than the job gets:')
  for (const line of summary) err.line(`  ${line}`)
  if (warning !== undefined) err.line(warning)
  const question = `Also send ${labels.length === 1 ? 'it' : 'these'} to ${who}? [y/N/choose]`
  const silence = AbortSignal.timeout(silenceMs)
  const answer = await askConsent(err, question, CHOICES, false, silence)
  if (answer === undefined) return silence.aborted ? 'timeout' : undefined
  if (answer !== 'choose') return answer ? labels : []
  const chosen: string[] = []
  for (const label of labels) {
    const isChosen = await askConsent(err, `  ${label}? [y/N]`, YES_NO, false, AbortSignal.timeout(silenceMs))
    if (isChosen === undefined) return undefined
    if (isChosen) chosen.push(label)
  }
  return chosen
}
