/** A refused call for each command that changes something. Where it can, a row passes the parser and fails a later check. */
import { ENDED_JOB, HELD_PORT, INVITATION, PEER } from './_refusal-fixture.ts'

/** The words after the command's name, and the error, which shows that the row is refused for its one invalid word. */
export type CommandRow = readonly [words: string, error: RegExp]

const NO_FRIEND = /nobody/
const NOT_RUNNING = /not running|has ended|already ended/

export const COMMAND_ROWS: Readonly<Record<string, readonly CommandRow[]>> = {
  run: [
    ['--name fresh --only nobody -- true', NO_FRIEND],
    ['--output new/job --data other -- true', /no dataset/],
    ['--output new/job --total-gpus 6 -- mpirun true', /same number of GPUs/],
    ['refused-steps.yaml', NO_FRIEND]
  ],
  cancel: [['--all each other', /other/]],
  machines: [[`${PEER} --forget`, /a friend's/]],
  dev: [['--detach --only nobody', NO_FRIEND]],
  'dev pull': [['train.py --name other', /session/]],
  'dev stop': [['--name other', /session/]],
  notebook: [['--no-browser --only nobody', NO_FRIEND]],
  'job result': [[`${ENDED_JOB} --output s3://`, /s3:/]],
  'job apply': [[`${ENDED_JOB} --yes`, /no record|never ran/]],
  'job stop': [[`${ENDED_JOB} other`, /other/]],
  'job again': [[`${ENDED_JOB} --name two --only nobody`, NO_FRIEND]],
  'job extend': [[`${ENDED_JOB} --wait 1h`, NOT_RUNNING]],
  'job replace': [[`${ENDED_JOB} anna --now`, NOT_RUNNING]],
  'job copy': [[`${ENDED_JOB}:model.pt new/model.pt`, NOT_RUNNING]],
  'consent forget': [['other', /no answers/]],
  'data add': [['fresh corpus --only nobody', NO_FRIEND]],
  'data login': [['s3://lab/corpus lab', /lab/]],
  'data forget': [['other', /other/]],
  'data remove': [['other', /no dataset/]],
  'volume remove': [['cache --provider anna', /no volume/]],
  'grant add': [['new/results --write', /not confined/]],
  'grant remove': [['corpus', /not confined/]],

  serve: [['--name web --replicas 2 --only nobody -- true', NO_FRIEND]],
  'serve scale': [['web 3..2', /3\.\.2/]],
  'serve stop': [['other', /no service/]],
  'serve key add': [['ben --service web --service other', /no service other/]],
  'serve key remove': [['ben', /no key/]],
  'serve invite': [['web anna --max-requests 1', /already exists/]],
  'serve join': [['swarm-invitation-cut --name chat', /invitation/]],
  'serve leave': [['web', /has not joined/]],
  'serve open': [[`127.0.0.1:${HELD_PORT}`, /cannot listen/]],
  finetune: [['model.bin train.py --output new/adapter', /not the address of a model/]],
  map: [['--name fresh --only nobody a b -- echo {}', NO_FRIEND]],
  'map stop': [['each', NOT_RUNNING]],
  'map resume': [['other', /no map/]],
  'map remove': [['other', /no map/]],
  tune: [['study.yaml --output new/study --only nobody', NO_FRIEND]],
  'tune resume': [['other', /no study/]],
  'tune stop': [['other', /no study/]],
  'tune remove': [['other', /no study/]],
  'pipeline stop': [['flow', NOT_RUNNING]],
  'pipeline remove': [['other', /no pipeline/]],

  start: [
    ['--detach --data-dir new/node --region eu --cpus many', /many/],
    ['--detach --region eu', /is in use/]
  ],
  stop: [['--when-idle --deadline soon', /soon/]],
  dashboard: [['--listen elsewhere', /not an address of this machine/]],
  'provider set': [
    ["--price 1USD --allow everyone --name Anna's", /name/],
    ['--offer --max-term 10s', /maxTermMs|--max-term/],
    ['--sandbox auto --power-limit hot', /hot/],
    ['--allow everyone --sandbox none', /--sandbox/]
  ],
  'deputy use': [['other --yes', /is called other/]],
  'deputy remove': [['--yes', /no deputy/]],
  'provider deputies remove': [['anna', /has no deputy here/]],
  'provider pause': [['--now --for soon', /soon/]],
  'provider reclaim': [[ENDED_JOB, /nobody was stopped/]],
  'provider end': [[ENDED_JOB, /is running here/]],
  drain: [['--deadline soon', /soon/]],
  'service install': [['--region eu --deadline soon', /soon/]],
  'slurm start': [['--count 2 --time soon', /soon/]],
  'slurm pool': [['--max 2 --idle soon', /soon/]],
  'slurm relay': [['--address 127.0.0.1 --port high', /--port takes/]],
  limit: [['70', /currency/]],
  bill: [['anna --month soon', /month/]],
  'bill write': [['nobody --month 2026-01', NO_FRIEND]],
  'bill paid': [['train.py --undo', /not a statement/]],
  'wallet setup': [[`--chain local --rpc http://127.0.0.1:${HELD_PORT} --payout 0x12`, /address is not valid/]],
  'wallet send': [['all 0x12 --yes', /no wallet/]],

  invite: [
    ['mallory --expires 1d', /is banned/],
    ["Ben's --data-dir new/node", /1 to 32 letters/]
  ],
  join: [[`${INVITATION} --yes --name Ben's`, /1 to 32 letters/]],
  'friend remove': [['nobody', NO_FRIEND]],
  ban: [['nobody --end-jobs', NO_FRIEND]],
  unban: [['anna', /not banned/]],
  trust: [[`${PEER} 5EUR --skip-benchmark`, /pays in USD/]],
  only: [['anna,nobody', NO_FRIEND]],
  'own add': [['mallory', /is banned/]],
  'own remove': [['anna', /not marked/]],
  'project add': [['ci --hours 1', /already exists/]],
  'project remove': [['other', /no project/]],
  'attest build': [['image --package missing.tgz', /no file missing.tgz/]],
  'attest add-image': [['v1 train.py', /kernel image/]],
  'attest add-machine': [['rack train.py', /not a machine's identity/]],
  'attest remove': [['rack', /no image or machine/]],
  'token create': [['--mine --expires soon', /soon/]],
  'token revoke': [['token-00000000', /no join token/]],
  'network new': [['My.Lab', /My\.Lab/]],
  'network invite': [['ben', /not a managed network/]],
  'network remove': [['ben', /not a managed network/]],
  'network limit': [
    ['--gpus 2', /not a managed network/],
    ['--gpus many', /--gpus/],
    ['ben', /needs --gpus/]
  ],
  'network admin add': [['ben --key train.py', /not a complete recovery key/]],
  'network admin remove': [['ben --key train.py', /not a complete recovery key/]],
  'network upgrade': [['', /only a private network/]],
  'network renew': [['', /has no secret/]],
  'network show-name': [['anna', /only in a private network/]],
  'network hide-name': [['', /only in a private network/]],
  'maintainer key': [['train.py', /train\.py/]],
  'maintainer new': [[`lab --maintainer ${PEER} --output lab.network`, /needs 3 to 9/]],
  'maintainer draft': [['train.py --output next.network', /train\.py/]],
  'maintainer sign': [['train.py --yes', /no key/]],
  'maintainer combine': [['train.py --output all.network', /train\.py/]],
  'maintainer publish': [['train.py', /train\.py/]],

  setup: [['--data', /requires --remove/]],
  'config set': [['region Far.Away', /region/]],
  'config unset': [['regoin', /no setting/]],
  update: [['other.tgz --deadline soon', /soon/]],
  'key new': [['', /is running/]],
  backup: [['node.age --passphrase-file other', /passphrase file/]],
  restore: [['train.py --data-dir new/node --passphrase-file train.py', /train\.py/]]
}

/** By the reason why they have no row. */
export const COMMANDS_WITHOUT_ROW: Readonly<Record<string, readonly string[]>> = {
  'it only has subcommands':
    'job,data,volume,grant,serve key,pipeline,service,slurm,friend,project,token,network admin,maintainer'.split(','),
  'it only reads': `
    ps, logs, dev status, job list, job show, job logs, job wait, providers, data list, data where, volume list,
    grant list, ssh-config, serve list, serve show, serve logs, serve schema, serve key list, map list, map show,
    map watch, tune list, tune show, tune watch, tune schema, pipeline list, pipeline show, pipeline watch, status,
    provider, provider history, provider price, service status, slurm list, bill check, earnings, receipts,
    receipts list, receipts verify, wallet, friends, own, own list, project list, token list, network, network show,
    network members, network audit, queue, peers, maintainer check, doctor, config, config get, key, completion, attest,
    attest identify, network usage, provider deputies, consent, deputy, deputy hosts`
    .trim()
    .split(/,\s+/),
  'it only connects to a running job': [
    'exec',
    'ssh',
    'job exec',
    'job debug',
    'job forward',
    'job dashboard',
    'job pipe'
  ],
  'it takes no input': [
    'data logout',
    'serve close',
    'provider resume',
    'service remove',
    'wallet claim',
    'wallet withdraw',
    'friend confirm',
    'network leave'
  ],
  'its tools use the routes': ['mcp'],
  'only Slurm knows whether its input is valid': ['slurm stop']
}
