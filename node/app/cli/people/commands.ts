/** Defines the commands about friends, bans and projects. */
import type { Command } from 'commander'
import { below } from '../command/command.ts'

export function addPeopleCommands(program: Command): void {
  const load = () => import('./people.ts')
  const add = below(program)
  add('invite', 'invite a friend, whose jobs may then run on your machines')
    .runs(load, 'inviteFriend')
    .argument('<name>', 'what you call your friend')
    .option('--expires <TIME>', 'how long the invitation is good (default: 7d)')
  add('join', 'accept an invitation, of a friend, to a closed network or to a service; or enter a network by its name')
    .runs(load, 'join')
    .argument(
      '<invitation...>',
      'the text that `swarm invite`, `swarm network` or `swarm serve invite` has printed there; or open, for the open network'
    )
    .option('-y, --yes', "enter a friend's network without a question, if this node is in another one")
    .option('--name <NAME>', 'what you call your friend, or the service')
  add('friends', 'list your friends, invitations and bans').runs(load, 'listFriends')
  addProjectCommands(program)
  below(add('friend', 'manage your friends'))('remove', 'take no more jobs of a friend')
    .runs(load, 'removeFriend')
    .argument('<name>')
  add('ban', 'take no jobs of somebody, whatever else allows them, also after a restart')
    .runs(load, 'ban')
    .argument('<who>', "a friend's name, or a peer id")
    .option('--end-jobs', 'also end their jobs that run here; they may save their work first')
    .option('--no-end-jobs', 'let these go on, without a question')
  add('unban', 'end a ban').runs(load, 'unban').argument('<who>', 'a name, or a peer id')
}

function addProjectCommands(program: Command): void {
  const load = () => import('./projects.ts')
  const about = 'let a CI and other fresh machines use those of your friends, within limits'
  const add = below(below(program)('project', about))
  add('add', 'make a key for a project, and print it')
    .runs(load, 'addProject')
    .argument('<name>', 'name of the project')
    .option('--hours <HOURS>', 'hours that it may have a GPU on each machine (default: 10)')
    .option('--expires <TIME>', 'how long the key is good (default: 90d)')
  add('list', 'list the projects').runs(load, 'listProjects').alias('ls')
  add('remove', 'withdraw the key of a project')
    .runs(load, 'removeProject')
    .alias('rm')
    .argument('<name>', 'name of the project')
}
