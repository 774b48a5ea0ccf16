/** `swarm serve` and its subcommands. */
import { Argument, type Command } from 'commander'
import { subcommandAdder } from '../../command/command.ts'
import { collectRepeated } from '../../submit/job/flags.ts'
import { addServeFlags } from '../../engines/flags.ts'
import { LOCAL_SERVE_COMMANDS } from '../../remote/commands.ts'

const SERVICE_ARGUMENT = new Argument('<service>', 'name of a service')
const loadManage = () => import('./manage.ts')
const loadShare = () => import('./share.ts')

export function addServeCommands(program: Command): void {
  const description = 'serve an LLM or any HTTP server, with load balancing and autoscaling'
  const serve = addServeFlags(subcommandAdder(program)('serve', description))
    .runs(() => import('./serve.ts'), 'serve')
    .usage('[flags] hf:OWNER/MODEL | SERVICE.yaml | -- COMMAND')
    .argument('[program...]', 'a model, a service file, or a command that starts an HTTP server')
    .passThroughOptions()
    .addHelpText('after', '\nExample:\n  swarm serve hf:Qwen/Qwen3-0.6B --gpus 24GB..')
  const add = subcommandAdder(serve.commandsGroup('Manage services:'))
  add('list', 'list services with their URLs and API keys').runs(loadManage, 'listServices').alias('ls')
  add('show', 'show a service and its replicas').runs(loadManage, 'showService').addArgument(SERVICE_ARGUMENT)
  add('scale', 'change the number of replicas')
    .runs(loadManage, 'scaleService')
    .addArgument(SERVICE_ARGUMENT)
    .argument('<replicas>', 'number of replicas, or an autoscaling range like 1..8')
  add('logs', 'print the logs of all replicas')
    .runs(() => import('./logs.ts'), 'showServiceLogs')
    .addArgument(SERVICE_ARGUMENT)
    .option('-f, --follow', 'stream new output until Ctrl+C')
  add('stop', 'stop a service and its replicas')
    .runs(loadManage, 'stopService')
    .alias('remove')
    .addArgument(SERVICE_ARGUMENT)
  add('schema', 'print the JSON Schema of service files').runs(loadManage, 'showServiceSchema')
  addKeyCommands(serve.commandsGroup('Share services:'))
  withLimits(add('invite', 'invite another node to use a service'))
    .runs(loadShare, 'invite')
    .addArgument(SERVICE_ARGUMENT)
    .argument('<name>', 'your name for the invitee')
  add('join', 'accept an invitation to a service on another node')
    .runs(loadShare, 'join')
    .argument('<invitation>', 'invitation printed by `swarm serve invite`')
    .option('--name <NAME>', 'local name for the service (default: its original name)')
  add('leave', 'stop using a service that you joined').runs(loadShare, 'leave').addArgument(SERVICE_ARGUMENT)
  add('open', 'expose services to clients on other machines, which need their own API keys')
    .runs(loadShare, 'openToNetwork')
    .argument('<address>', 'port to listen on, like 8080, or a local address and port')
  add('close', 'stop exposing services to other machines').runs(loadShare, 'closeToNetwork')
  addHostFlag(serve)
}

function addHostFlag(parent: Command): void {
  for (const command of parent.commands.filter((each) => !LOCAL_SERVE_COMMANDS.includes(each.name()))) {
    command.option('--on <HOST>', 'where the service runs: @deputy, an SSH host or @here')
    addHostFlag(command)
  }
}

function addKeyCommands(serve: Command): void {
  const add = subcommandAdder(subcommandAdder(serve)('key', 'manage API keys for other users of your services'))
  withLimits(add('add', 'create and print an API key'))
    .runs(loadShare, 'addKey')
    .argument('<name>', 'name of the key holder')
    .option('--service <NAME>', 'restrict the key to this service; can be repeated (default: all)', collectRepeated)
  add('list', 'list API keys and invitations with their usage').runs(loadShare, 'listKeys').alias('ls')
  add('remove', 'revoke an API key or invitation')
    .runs(loadShare, 'removeKey')
    .alias('rm')
    .argument('<name>', 'name of the key or invitation')
}

function withLimits<C extends Command>(command: C): C {
  return command
    .option('--requests-per-minute <N>', 'rate limit in requests per minute (default: no limit)')
    .option('--tokens-per-day <N>', 'daily token limit, prompt plus completion (default: no limit)')
    .option('--max-requests <N>', 'maximum concurrent requests (default: no limit)')
    .option('--expires <TIME>', 'expire after this time, like 30d (default: never)')
}
