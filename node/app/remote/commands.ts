/** Which commands `--on` and SWARM_ON apply to. */
import { DEPUTY } from '../../deputies/place.ts'
import { UsageError } from '../command/errors.ts'

export { DEPUTY }
/** The value of `--on` for this machine's node, if another place has work of the same name. */
export const HERE = '@here'

/** The subcommands of `swarm serve` that concern only this machine's node. All others take a place with `--on`. */
export const LOCAL_SERVE_COMMANDS = ['join', 'schema']

/** `serve leave` takes a place, but only to forget it. */
const REMOTE_COMMANDS = `run|ps|queue|logs|cancel|exec|providers|finetune|map|tune|pipeline|serve(?! (?:leave|${LOCAL_SERVE_COMMANDS.join('|')})\\b)|job (?:list|show|logs|wait|result|apply|stop|again|extend|replace|exec|debug)`
/** Job-related commands that cannot run remotely. Running them locally would silently ignore SWARM_ON. */
const UNSUPPORTED = /^(?:job|dev|notebook|mcp|ssh|ssh-config)(?: |$)/

/**
 * Returns whether the command should run on the remote host.
 * @param command such as `job result`
 * @param isFromFlag whether the host comes from `--on` rather than from SWARM_ON
 * @throws UsageError if the command can run neither remotely nor locally
 */
export function runsOnHost(command: string, host: string, isFromFlag: boolean): boolean {
  const source = isFromFlag ? '--on' : 'SWARM_ON'
  const isSupported = new RegExp(`^(?:${REMOTE_COMMANDS})(?: |$)`).test(command)
  if (!isSupported && !isFromFlag && !UNSUPPORTED.test(command)) return false
  if (host !== DEPUTY && !/^\w[\w.@:/%+[\]-]*$/.test(host))
    throw new UsageError(`${source}: '${host}' is not a host`, 'use HOST, USER@HOST or a name from ~/.ssh/config')
  if (isSupported) return true
  throw new UsageError(
    `${source} does not apply to \`swarm ${command}\``,
    host === DEPUTY ? `run it without ${source}` : `run it there after \`ssh ${host}\`, or here without ${source}`
  )
}

/**
 * Suggested commands that must run on the submitting node. Excludes `swarm doctor --gpu`, which is meant for a
 * provider's owner.
 */
const NODE_COMMANDS = /`(swarm (?:peers|doctor|status|(?:limit|wallet|trust)\b[^`]*))`/g

/**
 * Matches "this machine" where a plan means the machine that manages the job. Elsewhere, it means the one with the
 * user's files.
 */
const MANAGING_MACHINE = /(?<=\b(?:without|needs|are copied to) )this machine\b|\bthis machine(?= online| is offline)/g

/** Rewrites a message, and the commands that it suggests, to refer to the remote host. */
export function withHost(message: string, host: string): string {
  return message
    .replaceAll(new RegExp(`\\bswarm (?=(?:${REMOTE_COMMANDS})\\b)(?!serve [^\`;]*--on )`, 'g'), `swarm --on ${host} `)
    .replaceAll(NODE_COMMANDS, `\`ssh ${host} $1\``)
    .replaceAll(MANAGING_MACHINE, host)
}

/** Like `withHost`. Suggested commands stay as they are, because they find the deputy's work by themselves. */
export function withDeputy(message: string, host: string): string {
  return message.replaceAll(MANAGING_MACHINE, () => host)
}
