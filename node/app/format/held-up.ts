/** Describes a straggler: a provider that slows down the rest of its job. */
import type { LogEvent } from '../../core/events/events.ts'
import { plain, shellWord } from './text.ts'
import { roughly } from './units.ts'

/**
 * Names the straggler, and says whether or how it can be replaced. In the event, `replaces` means that the job replaces
 * slow providers automatically, and `restarts` that it is allowed to restart.
 */
export function heldUpText({ job = '', ...event }: LogEvent): string {
  const { name, gainMs, replaces, restarts, onlyByRestart } = event as { [field: string]: unknown }
  const stragglerName = plain(String(name))
  const intro = `${stragglerName} is a straggler: without it the job would finish ${roughly(Number(gainMs))} sooner`
  if (onlyByRestart === true && restarts === true)
    return `${intro}; it has rank 0 or is needed for --min-nodes, so replacing it restarts from the last checkpoint: \`swarm job replace ${job} ${shellWord(stragglerName)} --now\``
  if (replaces === true) return `${intro}; a faster provider will replace it as soon as one is free`
  // The name is quoted because the provider chose it, and users paste this command into a shell.
  if (restarts === true)
    return `${intro}; \`swarm job replace ${job} ${shellWord(stragglerName)}\` replaces it with another provider`
  return `${intro}; with --min-nodes and --replace-slow, another provider could replace it`
}
