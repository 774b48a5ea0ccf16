/** Defines the commands for friends, bans, trust, privacy, projects and join tokens. */
import type { Command } from 'commander'
import { CURRENCY_ARGUMENT } from '../../command/amount.ts'
import { subcommandAdder } from '../../command/command.ts'

export function addPeopleCommands(program: Command): void {
  const load = () => import('./people.ts')
  const add = subcommandAdder(program)
  add('invite', 'invite a friend to run jobs on your machines')
    .runs(load, 'inviteFriend')
    .argument('<name>', 'your name for this friend')
    .option('--expires <TIME>', 'how long the invitation is valid (default: 7d)')
  add('join', 'accept an invitation (friend, private network or service), or join a network by name')
    .runs(load, 'join')
    .argument(
      '<invitation...>',
      'invitation printed by `swarm invite`, `swarm network` or `swarm serve invite`; or `open` for the open network'
    )
    .option('-y, --yes', "switch to the friend's network without asking for confirmation")
    .option('--name <NAME>', 'your name for the friend or service')
  add('friends', 'list your friends, invitations and bans').runs(load, 'listFriends')
  const friend = subcommandAdder(add('friend', 'manage your friends'))
  friend('confirm', 'confirm friends and bans after a restore or a damaged file, and serve others again')
    .runs(() => import('./confirm.ts'), 'confirmPeople')
    .option('-y, --yes', 'after a restore: confirm without asking that the old node is off and the lists are current')
  friend('remove', 'remove a friend and stop accepting their jobs')
    .runs(load, 'removeFriend')
    .argument('<name>', 'name of the friend')
  add('ban', 'refuse all jobs from a friend, member or peer, and send them none, until you unban them')
    .runs(load, 'ban')
    .argument('<who>', "a friend's or member's name, or a peer ID")
    .option('--end-jobs', 'also stop their running jobs, after a grace period')
    .option('--no-end-jobs', 'leave their running jobs alone, without asking')
  add('unban', 'lift a ban').runs(load, 'unban').argument('<who>', "a friend's or member's name, or a peer ID")
  add('trust', 'show or change how much money you risk with each provider')
    .runs(() => import('./trust.ts'), 'trust')
    .argument('[peer]', "a provider's peer ID, or its owner's name")
    .argument('[amount]', 'its allowance, like 5USD, or `auto` for the one that it has earned')
    .argument(...CURRENCY_ARGUMENT)
    .option('--skip-benchmark', 'pay for its GPUs without measuring them')
  addPrivacyCommands(program)
  addConsentCommands(program)
  addProjectCommands(program)
  addTokenCommands(program)
}

function addTokenCommands(program: Command): void {
  const load = () => import('./tokens.ts')
  const add = subcommandAdder(
    subcommandAdder(program)('token', 'manage tokens that let machines join as your providers')
  )
  add('create', 'create and print a reusable join token, for SWARM_JOIN_TOKEN')
    .runs(load, 'createToken')
    .option('--expires <TIME>', 'how long new machines can join (default: 7d)')
    .option('--mine', 'count its machines as your own, for --only mine')
    .option('--attested', 'admit only listed machines that have booted a listed image; see `swarm attest`')
  add('list', 'list join tokens and their machines').runs(load, 'listTokens').alias('ls')
  add('revoke', 'revoke a join token, and stop the nodes that joined with it')
    .runs(load, 'revokeToken')
    .argument('<id>', 'an ID from `swarm token list`, or the token itself')
}

function addPrivacyCommands(program: Command): void {
  const load = () => import('./privacy.ts')
  subcommandAdder(program)('only', 'show or change which providers may see your jobs by default')
    .runs(load, 'only')
    .argument('[who]', 'mine, friends, names like anna,ben, attested, or anyone')
  const add = subcommandAdder(
    subcommandAdder(program)('own', 'list or mark your own machines, for --only mine').runs(load, 'listOwn')
  )
  const whoArgument = ['<who>', "a friend's or member's name, or a peer ID"] as const
  add('add', 'mark a machine as your own')
    .runs(load, 'addOwn')
    .argument(...whoArgument)
  add('list', 'list the machines that you have marked').runs(load, 'listOwn').alias('ls')
  add('remove', 'stop counting a machine as your own')
    .runs(load, 'removeOwn')
    .alias('rm')
    .argument(...whoArgument)
}

function addConsentCommands(program: Command): void {
  const load = () => import('./consent.ts')
  const consent = subcommandAdder(program)('consent', 'show or forget what jobs may take from your shell')
  subcommandAdder(consent.runs(load, 'showConsent'))('forget', 'forget your answers for a project')
    .runs(load, 'forgetConsent')
    .argument('[dir]', 'a directory of the project (default: the current one)')
    .option('--all', 'for all projects')
}

function addProjectCommands(program: Command): void {
  const load = () => import('./projects.ts')
  const description = "manage keys that give CI limited access to friends' machines"
  const add = subcommandAdder(subcommandAdder(program)('project', description))
  add('add', 'create and print a project key')
    .runs(load, 'addProject')
    .argument('<name>', 'name of the project')
    .option('--hours <HOURS>', 'GPU hours that the project may use on each machine (default: 10)')
    .option('--expires <TIME>', 'how long the key is valid (default: 90d)')
  add('list', 'list projects').runs(load, 'listProjects').alias('ls')
  add('remove', 'revoke a project key')
    .runs(load, 'removeProject')
    .alias('rm')
    .argument('<name>', 'name of the project')
}
