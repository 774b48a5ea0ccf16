/** The text of `swarm --help`, with only the everyday commands. It must fit 80 columns and 40 lines. */
import { type Command, Help } from 'commander'

const SHORT_HELP = `Usage: swarm COMMAND [flags]

Swarm is a peer-to-peer GPU network: use other people's GPUs, or lend your own.

Run jobs:
  swarm run --gpus 1 -- python train.py
                               run a program, and download the files it writes
  swarm ps                     list your jobs
  swarm queue                  show who has the GPUs, and when your jobs start
  swarm logs JOB               print a job's output; -f follows it
  swarm cancel JOB             stop a job
  swarm job show JOB           show its state, or why it waits
  swarm job result JOB -o DIR  copy its result files into a directory
  swarm tune study.yaml        search for hyperparameters

Serve and train models:
  swarm serve hf:OWNER/MODEL   serve a model with an OpenAI-compatible API
  swarm serve stop NAME        stop it; \`swarm serve list\` has the names
  swarm finetune MODEL FILE    fine-tune a model on your examples

Machines, friends and labs:
  swarm machines               list the machines that you can use
  swarm start -d               start this machine's node in the background
  swarm status                 show the node; \`swarm stop\` stops it
  swarm provider set           change who may use this machine, or its hours
  swarm invite NAME            lend it to a friend
  swarm network new NAME       found a lab's private network
  swarm network invite NAME    add a member; \`swarm network -h\` has more
  swarm join INVITATION        accept an invitation

Set up and troubleshoot:
  swarm dashboard              open the web dashboard
  swarm doctor                 check this machine, and suggest fixes
  swarm update                 update Swarm

Flags of a command: swarm COMMAND --help
All commands (shells, notebooks, maps, datasets, payment, …): swarm help --all
`

/** Makes the program list all commands only if `--all` is given. */
export function withShortHelp(program: Command): Command {
  return program.configureHelp({
    ...program.configureHelp(),
    formatHelp: (command, helper) =>
      command.args.includes('--all') ? Help.prototype.formatHelp.call(helper, command, helper) : SHORT_HELP
  })
}
