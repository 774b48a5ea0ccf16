/** Defines `swarm maintainer`, for the people who maintain an open network. A "seed" is a bootstrap node. */
import type { Command } from 'commander'
import { subcommandAdder } from '../../command/command.ts'
import { collectRepeated } from '../../submit/job/flags.ts'

export function addMaintainerCommands(program: Command): void {
  const add = subcommandAdder(
    subcommandAdder(program)('maintainer', 'create, sign and publish the network file of an open network')
  )
  add('key', 'create a maintainer key, or show the public key of an existing one')
    .runs(() => import('./key.ts'), 'maintainerKey')
    .argument('[file]', 'key file (default: swarm-keeper.key)')
  addDraftOptions(add('new', 'create the first network file'))
    .runs(() => import('./draft.ts'), 'newFile')
    .argument('<network>', 'name of the network')
  addDraftOptions(add('draft', 'draft the next version of the network file'))
    .runs(() => import('./draft.ts'), 'draftFile')
    .argument('[file]', 'latest network file (default: the one that the running node uses)')
    .option(
      '--without-maintainer <KEY>',
      'remove a maintainer who has left or lost their key; can be repeated',
      collectRepeated
    )
    .option('--without-seed <PEER>', 'remove a bootstrap node; can be repeated', collectRepeated)
    .option('--exclude <PEER>', 'temporarily ban the jobs of this peer from the whole network')
    .option('--why <TEXT>', 'with --exclude: the reason, which is public')
    .option('--for <TIME>', 'with --exclude: duration, at most 90d without a proof (default: 30d)')
    .option('--proof <FILE>', 'with --exclude: proof that every node can verify')
    .option('--readmit <PEER>', 'lift an exclusion; can be repeated', collectRepeated)
  add('sign', 'review and sign a network file')
    .runs(() => import('./sign.ts'), 'signNetworkFile')
    .argument('<file>', 'network file')
    .option('--key <FILE>', 'maintainer key file (default: swarm-keeper.key)')
    .option('-y, --yes', 'sign without asking for confirmation')
    .option(
      '--replace',
      'sign even if you have signed a different file with this version; that file must then never be published'
    )
  add('combine', 'merge the signatures from several signed copies of a network file')
    .runs(() => import('./sign.ts'), 'combineFiles')
    .argument('<files...>', 'signed copies of the same network file')
    .option('-o, --output <FILE>', 'output file (default: the first input file)')
  add('check', 'show the contents and signatures of a network file')
    .runs(() => import('./show.ts'), 'checkFile')
    .argument('[file]', 'network file (default: the one that the running node uses)')
  add('publish', 'publish a signed network file to all nodes, through the running node')
    .runs(() => import('./sign.ts'), 'publishFile')
    .argument('<file>', 'network file')
}

function addDraftOptions<C extends Command>(draft: C): C {
  return draft
    .option(
      '--maintainer <KEY>',
      'add a maintainer, by the key that `swarm maintainer key` prints; can be repeated',
      collectRepeated
    )
    .option('--threshold <N>', 'number of maintainer signatures required (default: a majority)')
    .option(
      '--seed <ADDRESS>',
      'add a bootstrap node, by the address that its `swarm status` prints; can be repeated',
      collectRepeated
    )
    .option(
      '--strangers <PERCENT>',
      'percentage of provider time that strangers get while other requesters are queued, 1 to 20 (normally 3)'
    )
    .option('--term <TIME>', 'time until the next version is due (default: 365d)')
    .option('-o, --output <FILE>', 'output file (default: NETWORK-VERSION.network)')
}
