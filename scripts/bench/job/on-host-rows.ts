/**
 * Transfers with `--on`, beside rsync over both hops. The requester is the host. The laptop has no node, and reaches the
 * host through an SSH server of its own.
 */
import { LARGE_FILE, MB, type Row, reads } from './rsync-rows.ts'

/** Writes `bin/ssh`, which leads to a shell with the requester's variables, in the directory `host`. */
const HOST = `mkdir bin host && ssh-keygen -q -t ed25519 -N '' -f key && export -p > variables
cat > session <<END
. '$PWD/variables' && cd '$PWD/host' && PATH='$(dirname "$BENCH_SWARM")':\\$PATH && eval "\\$SSH_ORIGINAL_COMMAND"
END
cat > sshd_config <<END
HostKey $PWD/key
AuthorizedKeysFile $PWD/key.pub
StrictModes no
ForceCommand sh $PWD/session
END
cat > bin/ssh <<END
#!/bin/sh
exec $(command -v ssh) -F none -i '$PWD/key' -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null \\\\
  -o LogLevel=ERROR -o 'ProxyCommand=/usr/sbin/sshd -i -f $PWD/sshd_config' "\\$@"
END
chmod +x bin/ssh`

/** The host keeps results, and a download includes those that earlier jobs left for the same directory. */
const jobOnHost = (args: string): string =>
  `(export PATH="$PWD/bin:$PATH" SWARM_DATA_DIR="$PWD/laptop" XDG_STATE_HOME="$PWD/state" SWARM_ON=host &&
  job -o "$PWD/result/$(date +%s%N)" ${args})`

const ON_PROVIDER = '$RSYNC_RSH $BENCH_HOST'
const pushedTwice = (folder: string, program: string): string =>
  `rsync -a -e bin/ssh ${folder} host: &&
  bin/ssh host "rsync -a ${folder} $BENCH_HOST:$PWD/far/ && ${ON_PROVIDER} \\"cd $PWD/far/${folder} && ${program}\\""`
const pulledTwice = (program: string): string =>
  `echo "${program}" > program && bin/ssh host "${ON_PROVIDER} 'mkdir $PWD/far/output && cd $PWD/far/output && sh $PWD/program' &&
  rsync -a --fsync $BENCH_HOST:$PWD/far/output ." && rsync -a --fsync -e bin/ssh host:output .`

const BOTH_HOPS = { goal: 1.5, emptySwarm: jobOnHost('-C empty -- true'), emptyPeer: pushedTwice('empty', 'true') }
const UPLOAD = {
  ...BOTH_HOPS,
  size: 400 * MB,
  prepare: `${HOST} && ${LARGE_FILE}`,
  swarm: jobOnHost(`-C input -- "${reads('$SIZE')}"`),
  peer: pushedTwice('input', reads('$SIZE'))
}
const READ_SMALL_FILES = reads('$((SIZE * 2000))')
const WRITE_LARGE_FILE = '$NOISE $SIZE > large.bin'

export const ON_HOST_ROWS: readonly Row[] = [
  { name: 'on_upload_over_rsync', ...UPLOAD },
  { name: 'on_upload_repeat_over_rsync', isRepeat: true, ...UPLOAD },
  {
    name: 'on_data_files_over_rsync',
    ...BOTH_HOPS,
    size: 5000,
    prepare: `${HOST} && small_files input $SIZE`,
    swarm: jobOnHost(`-C empty --data set=input -- "cd \\$SWARM_DATA/set && ${READ_SMALL_FILES}"`),
    peer: pushedTwice('input', READ_SMALL_FILES)
  },
  {
    name: 'on_result_over_rsync',
    ...BOTH_HOPS,
    size: 400 * MB,
    prepare: HOST,
    swarm: `${jobOnHost(`-C empty -- "${WRITE_LARGE_FILE}"`)} && [ $(stat -c %s result/*/*/large.bin) = $SIZE ]`,
    peer: `${pulledTwice(WRITE_LARGE_FILE)} && [ $(stat -c %s output/large.bin) = $SIZE ]`
  }
]
