/** Which commands `--on` and SWARM_ON apply to. */
import { UsageError } from '../command/errors.ts'

const ON_HOST =
  'run|ps|logs|cancel|exec|providers|finetune|map|tune|pipeline|job (?:list|show|logs|wait|result|stop|again|replace|exec|debug)'
/** They are about jobs too, so running them here would ignore SWARM_ON in silence. */
const UNSUPPORTED = /^(?:job|serve|dev|notebook|mcp|ssh|ssh-config)(?: |$)/

/**
 * @param command such as `job result`
 * @param isTyped whether the host comes from the flag
 * @throws UsageError if the command can run neither there nor here
 */
export function runsOnHost(command: string, host: string, isTyped: boolean): boolean {
  const source = isTyped ? '--on' : 'SWARM_ON'
  const isSupported = new RegExp(`^(?:${ON_HOST})(?: |$)`).test(command)
  if (!isSupported && !isTyped && !UNSUPPORTED.test(command)) return false
  if (!/^\w[\w.@:/%+[\]-]*$/.test(host))
    throw new UsageError(`${source}: '${host}' is not a host`, 'use HOST, USER@HOST or a name from ~/.ssh/config')
  if (isSupported) return true
  throw new UsageError(
    `${source} does not apply to \`swarm ${command}\``,
    `run it there after \`ssh ${host}\`, or here without ${source}`
  )
}

/** Advice about the node that submits. `swarm doctor --gpu` is advice for a provider's owner. */
const ABOUT_NODE = /`(swarm (?:peers|doctor|status|(?:limit|wallet|trust)\b[^`]*))`/g

/** Where a plan means the machine that manages the job. Elsewhere, "this machine" is the one with the user's files. */
const MANAGING_MACHINE = /(?<=\b(?:without|needs|are copied to) )this machine\b|\bthis machine(?= online| is offline)/g

/** Names the host in a message, and in the commands that it suggests. */
export function withHost(message: string, host: string): string {
  return message
    .replaceAll(new RegExp(`\\bswarm (?=(?:${ON_HOST})\\b)`, 'g'), `swarm --on ${host} `)
    .replaceAll(ABOUT_NODE, `\`ssh ${host} $1\``)
    .replaceAll(MANAGING_MACHINE, host)
}
