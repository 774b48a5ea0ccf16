/** `swarm serve` and its subcommands. */
import { Argument, type Command } from 'commander'
import { below } from '../../command/command.ts'
import { several } from '../../submit/job/flags.ts'
import { addServeFlags } from '../../engines/flags.ts'

const SERVICE = new Argument('<service>', 'name of a service')
const manage = () => import('./manage.ts')
const share = () => import('./share.ts')

export function addServeCommands(program: Command): void {
  const about = 'serve an LLM or any HTTP server, with load balancing and autoscaling'
  const serve = addServeFlags(below(program)('serve', about))
    .runs(() => import('./serve.ts'), 'serve')
    .usage('[flags] hf:OWNER/MODEL | SERVICE.yaml | -- COMMAND')
    .argument('[program...]', 'a model, a service file, or a command that starts an HTTP server')
    .passThroughOptions()
    .addHelpText('after', '\nExample:\n  swarm serve hf:Qwen/Qwen3-0.6B --gpus 24GB..')
  const add = below(serve.commandsGroup('Manage services:'))
  add('list', 'list services with their URLs and API keys').runs(manage, 'listServices').alias('ls')
  add('show', 'show a service and its replicas').runs(manage, 'showService').addArgument(SERVICE)
  add('scale', 'change the number of replicas')
    .runs(manage, 'scaleService')
    .addArgument(SERVICE)
    .argument('<replicas>', 'number of replicas, or an autoscaling range like 1..8')
  add('logs', 'print the logs of all replicas')
    .runs(() => import('./logs.ts'), 'showServiceLogs')
    .addArgument(SERVICE)
    .option('-f, --follow', 'stream new output until Ctrl+C')
  add('stop', 'stop a service and its replicas').runs(manage, 'stopService').alias('remove').addArgument(SERVICE)
  add('schema', 'print the JSON Schema of service files').runs(manage, 'showServiceSchema')
  addKeyCommands(serve.commandsGroup('Share services:'))
  withLimits(add('invite', 'invite another node to use a service'))
    .runs(share, 'invite')
    .addArgument(SERVICE)
    .argument('<name>', 'your name for the invitee')
  add('join', 'accept an invitation to a service on another node')
    .runs(share, 'join')
    .argument('<invitation>', 'invitation printed by `swarm serve invite`')
    .option('--name <NAME>', 'local name for the service (default: its original name)')
  add('leave', 'stop using a service that you joined').runs(share, 'leave').addArgument(SERVICE)
  add('open', 'expose services to clients on other machines, which need their own API keys')
    .runs(share, 'openToNetwork')
    .argument('<address>', 'port to listen on, like 8080, or a local address and port')
  add('close', 'stop exposing services to other machines').runs(share, 'closeToNetwork')
}

function addKeyCommands(serve: Command): void {
  const add = below(below(serve)('key', 'manage API keys for other users of your services'))
  withLimits(add('add', 'create and print an API key'))
    .runs(share, 'addKey')
    .argument('<name>', 'name of the key holder')
    .option('--service <NAME>', 'restrict the key to this service; can be repeated (default: all)', several)
  add('list', 'list API keys and invitations with their usage').runs(share, 'listKeys').alias('ls')
  add('remove', 'revoke an API key or invitation')
    .runs(share, 'removeKey')
    .alias('rm')
    .argument('<name>', 'name of the key or invitation')
}

function withLimits<C extends Command>(made: C): C {
  return made
    .option('--requests-per-minute <N>', 'rate limit in requests per minute (default: no limit)')
    .option('--tokens-per-day <N>', 'daily token limit, prompt plus completion (default: no limit)')
    .option('--max-requests <N>', 'maximum concurrent requests (default: no limit)')
    .option('--expires <TIME>', 'expire after this time, like 30d (default: never)')
}
