/** `swarm serve` and its subcommands. */
import { Argument, type Command } from 'commander'
import { below } from '../command/command.ts'
import { several } from '../run/submission/flags.ts'
import { addServeFlags } from './flags.ts'

const SERVICE = new Argument('<service>', 'name of a service')
const manage = () => import('./manage.ts')
const share = () => import('./share.ts')

export function addServeCommands(program: Command): void {
  const about = 'keep a program running that answers requests, such as a model, with one address for all its replicas'
  const serve = addServeFlags(below(program)('serve', about))
    .runs(() => import('./serve.ts'), 'serve')
    .usage('[flags] hf:OWNER/MODEL | SERVICE.yaml | -- COMMAND')
    .argument('[program...]', 'a model, a service file, or a program that answers HTTP')
    .passThroughOptions()
    .addHelpText('after', '\nExample:\n  swarm serve hf:Qwen/Qwen3-0.6B --gpus 24GB..')
  const add = below(serve)
  add('list', 'list services, with their address and key').runs(manage, 'listServices').alias('ls')
  add('show', 'show a service and its replicas').runs(manage, 'showService').addArgument(SERVICE)
  add('scale', 'change the number of replicas')
    .runs(manage, 'scaleService')
    .addArgument(SERVICE)
    .argument('<replicas>', 'their new number, or a range like 1..8')
  add('logs', 'print the logs of all replicas')
    .runs(() => import('./logs.ts'), 'showServiceLogs')
    .addArgument(SERVICE)
    .option('-f, --follow', 'continue until Ctrl+C')
  add('stop', 'stop a service and its replicas').runs(manage, 'stopService').alias('remove').addArgument(SERVICE)
  addKeyCommands(serve)
  withLimits(add('invite', 'let another node use a service'))
    .runs(share, 'invite')
    .addArgument(SERVICE)
    .argument('<name>', 'who is invited, for your own list')
  add('join', 'use a service of another node that has invited you')
    .runs(share, 'join')
    .argument('<invitation>', 'the text that `swarm serve invite` has printed there')
    .option('--name <NAME>', 'what the service is called here (default: as there)')
  add('leave', 'stop using a service of another node').runs(share, 'leave').addArgument(SERVICE)
  add('open', 'let programs of other machines reach the services, with keys of their own')
    .runs(share, 'openToNetwork')
    .argument('<address>', 'a port, like 8080, or an address of this machine with a port')
  add('close', 'take that back').runs(share, 'closeToNetwork')
  add('schema', 'print the JSON Schema of service files').runs(manage, 'showServiceSchema')
}

function addKeyCommands(serve: Command): void {
  const add = below(below(serve)('key', 'keys with which other people use the services'))
  withLimits(add('add', 'make a key and print it'))
    .runs(share, 'addKey')
    .argument('<name>', 'whose key it is')
    .option('--service <NAME>', 'only for this service; can be repeated (default: all)', several)
  add('list', 'list keys and invitations, and what was used').runs(share, 'listKeys').alias('ls')
  add('remove', 'withdraw a key or an invitation')
    .runs(share, 'removeKey')
    .alias('rm')
    .argument('<name>', 'whose key or invitation')
}

function withLimits<C extends Command>(made: C): C {
  return made
    .option('--requests-per-minute <N>', 'most requests in a minute (default: no limit)')
    .option('--tokens-per-day <N>', 'most tokens in a day, questions and answers (default: no limit)')
    .option('--max-requests <N>', 'most requests at one time (default: no limit)')
    .option('--expires <TIME>', 'valid for this time, like 30d (default: until it is removed)')
}
