/** Defines `swarm network` and its subcommands. */
import { type Command, Option } from 'commander'
import { subcommandAdder } from '../../command/command.ts'

const NAME_RULE = '1 to 32 letters, digits, dots, dashes or underscores'
const WHO = "a member's name, or the peer ID of one machine"
const KEY_FLAG = '--key <FILE>'
const NEW_KEY_HELP = 'where to write the recovery key (default: ~/swarm-NETWORK-recovery.key)'
const OWN_NAME_HELP = 'your name as a member (default: your user name)'

export function addNetworkCommands(program: Command): void {
  const load = () => import('./network.ts')
  const description = 'show the current network, or manage a private network'
  const network = subcommandAdder(program)('network', description).runs(load, 'showNetwork')
  const add = subcommandAdder(network)
  add('show', 'show the current network and, if it has a shared secret, its invitation').runs(load, 'showNetwork')
  add('new', 'create and join a private network, whose members you invite and remove')
    .runs(load, 'newNetwork')
    .argument('<name>', '1 to 32 lowercase letters, digits or dashes')
    .option('--name <NAME>', OWN_NAME_HELP)
    .option(KEY_FLAG, NEW_KEY_HELP)
    .addOption(
      new Option(
        '--shared-secret',
        'instead of members, give it one invitation for everybody, which never expires'
      ).conflicts(['name', 'key'])
    )
  addMemberCommands(network)
  add('renew', 'rotate the shared secret of this network; nodes need the new invitation to stay in it').runs(
    load,
    'renewNetwork'
  )
  const loadName = () => import('./shown-name.ts')
  add('show-name', "show your name beside your jobs in this private network's queue")
    .runs(loadName, 'showName')
    .argument('<name>', NAME_RULE)
  add('hide-name', "make your jobs anonymous in this private network's queue").runs(loadName, 'hideName')
  add('leave', 'leave this network and return to the default one').runs(load, 'leaveNetwork')
}

function addMemberCommands(network: Command): void {
  const load = () => import('./members.ts')
  const add = subcommandAdder(network)
  add('invite', 'invite one machine of a person to this managed network')
    .runs(load, 'inviteMember')
    .argument('<name>', `the person: ${NAME_RULE}`)
    .option('--expires <TIME>', 'how long the invitation is valid (default: 7d)')
  add('members', 'list the members and open invitations of this managed network')
    .runs(load, 'listMembers')
    .option('--all', 'also list removed machines')
  add('remove', "remove a member, and end that person's work, tokens and invitations on every machine")
    .runs(load, 'removeMember')
    .argument('<who>', WHO)
    .option('--undo', 'admit them again; a machine that was removed by its ID returns only by its ID')
    .option('-y, --yes', "do not ask, even if it is the network's last public node")
  add('limit', "show or set the limits on each person's GPUs and on a job's time")
    .runs(() => import('./limit.ts'), 'limitNetwork')
    .argument('[name]', 'the member who gets an exception with --gpus')
    .option('--gpus <N>', 'how many GPUs one person may hold at a time, or none; `default` ends an exception')
    .option('--max-time <TIME>', 'the longest --max-time of a job, like 2d, or none')
  add('audit', 'show who admitted, removed and limited whom, and when').runs(() => import('./audit.ts'), 'auditMembers')
  add('usage', 'show GPU hours by person and by machine; members see their own, and admins all')
    .runs(() => import('./usage.ts'), 'showUsage')
    .option('--month <MONTH>', 'the month, like 2026-12 (default: this month)')
    .option('--csv', 'print as CSV')

  const loadAdmins = () => import('./admins.ts')
  const admin = subcommandAdder(add('admin', 'appoint or drop admins with the recovery key'))
  admin('add', 'let the machines of a member invite and remove members')
    .runs(loadAdmins, 'addAdmin')
    .argument('<who>', WHO)
    .requiredOption(KEY_FLAG, 'the recovery key')
  admin('remove', 'make an admin an ordinary member')
    .runs(loadAdmins, 'removeAdmin')
    .argument('<who>', WHO)
    .requiredOption(KEY_FLAG, 'the recovery key')
    .option('--discard <TIME>', 'after a theft: undo its admissions, removals and limits of the last TIME, such as 3d')
    .option('-y, --yes', 'with --discard: do not ask before the members change')

  const collect = (value: string, previous: string[] = []): string[] => [...previous, value]
  add('upgrade', "make this private network a managed one, or follow another node's upgrade")
    .runs(() => import('./upgrade.ts'), 'upgradeNetwork')
    .argument('[id]', "the ID that the admin's upgrade printed")
    .option('--name <NAME>', OWN_NAME_HELP)
    .option('--member <NAME=MACHINE>', "a machine's person; MACHINE is its name or peer ID; can be repeated", collect)
    .option('--without <MACHINE>', 'leave a machine out; can be repeated', collect)
    .option(KEY_FLAG, NEW_KEY_HELP)
    .option('--new', 'become the admin of a new upgrade, although another node has made one')
    .option('-y, --yes', 'do not ask for confirmation')
}
