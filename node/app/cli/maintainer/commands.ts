/** Defines `swarm keeper`: for the people who look after an open network. */
import type { Command } from 'commander'
import { below } from '../command/command.ts'
import { several } from '../run/submission/flags.ts'

export function addMaintainerCommands(program: Command): void {
  const add = below(below(program)('keeper', 'look after an open network, together with other keepers'))
  add('key', "make a keeper's key, or show whose it is")
    .runs(() => import('./key.ts'), 'maintainerKey')
    .argument('[file]', 'default: swarm-keeper.key')
  withDecisions(add('new', 'write the first network file'))
    .runs(() => import('./draft.ts'), 'newFile')
    .argument('<network>', 'its name')
  withDecisions(add('draft', 'write the next version'))
    .runs(() => import('./draft.ts'), 'draftFile')
    .argument('[file]', 'the newest version (default: that of the running node)')
    .option('--without-keeper <KEY>', 'a keeper who leaves, or whose key is lost; can be repeated', several)
    .option('--without-seed <PEER>', 'a seed that is gone; can be repeated', several)
    .option('--exclude <PEER>', 'let nobody run the jobs of this peer for a time')
    .option('--why <TEXT>', 'with --exclude: what it has done, for everybody to read')
    .option('--for <TIME>', 'with --exclude: how long, at most 90d without a proof (default: 30d)')
    .option('--proof <FILE>', 'with --exclude: what proves it to every node')
    .option('--readmit <PEER>', 'end an exclusion; can be repeated', several)
  add('sign', 'show a network file, and sign it')
    .runs(() => import('./sign.ts'), 'signNetworkFile')
    .argument('<file>')
    .option('--key <FILE>', "the keeper's key (default: swarm-keeper.key)")
    .option('-y, --yes', 'sign without a question')
    .option('--replace', 'sign although you have signed another file of this version; nobody may publish that one then')
  add('combine', 'join the signatures of keepers who have signed copies of one file')
    .runs(() => import('./sign.ts'), 'combineFiles')
    .argument('<files...>')
    .option('-o, --output <FILE>', 'where to write it (default: the first of them)')
  add('check', 'show what a network file says, and who has signed it')
    .runs(() => import('./show.ts'), 'checkFile')
    .argument('[file]', 'default: that of the running node')
  add('publish', 'give a signed file to the running node, which passes it on to all others')
    .runs(() => import('./sign.ts'), 'publishFile')
    .argument('<file>')
}

function withDecisions<C extends Command>(draft: C): C {
  return draft
    .option('--keeper <KEY>', 'a keeper, as `swarm keeper key` prints it; can be repeated', several)
    .option('--threshold <N>', 'how many keepers have to sign (default: more than half)')
    .option(
      '--seed <ADDRESS>',
      'a node that is always there, as its `swarm status` prints it; can be repeated',
      several
    )
    .option('--strangers <PERCENT>', 'how much of the time strangers get while others wait, 1 to 20 (usual: 3)')
    .option('--term <TIME>', 'when the next version is due (default: 365d)')
    .option('-o, --output <FILE>', 'where to write it (default: NETWORK-VERSION.network)')
}
