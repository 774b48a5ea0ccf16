/** The transfers that `beside-rsync.ts` times, each with Swarm and with rsync, ssh or cp. */

/**
 * One comparison. Its commands are shell scripts that run on the requester, in a directory of their own. They can use:
 * - `swarm ARGS`, and `job ARGS`: `swarm run`, which downloads its result to `result/`
 * - `push DIR` and `pull DIR`: rsync to and from the other machine
 * - `remote COMMAND`: ssh, in the directory that holds what was pushed
 * - `small_files DIR COUNT`: new files of 2,000 bytes; `$NOISE BYTES`: a command that prints new, incompressible bytes
 * - `$SIZE`, the directory `empty`, and the programs in `$INPUTS`
 */
export interface Row {
  name: string
  goal: number
  /** A number of files, bytes, lines, steps or requests. */
  size: number
  /** Creates the input, in an empty directory. */
  prepare?: string
  swarm: string
  peer: string
  /** Swarm's empty run, which is subtracted. @default a job of `true` in `empty` */
  emptySwarm?: string
  /** The peer's empty run, which is subtracted. @default an rsync of `empty`, and an ssh */
  emptyPeer?: string
  /** Whether all pairs send the input of the warm-up again, unchanged. */
  isRepeat?: boolean
  roundTripMs?: number
  /** A command that runs on the other machine throughout. It listens on `$PORT`, which ssh forwards from `$FORWARDED`. */
  peerServer?: string
  /** The programs that it needs besides ssh and rsync. */
  programs?: readonly string[]
  usesPythonClient?: boolean
}

export const MB = 1_000_000

/** A program that reads all files below the current directory, and fails unless they have this many bytes. */
export const reads = (bytes: string): string => `find . -name '*.bin' -exec cat {} + | wc -c | grep -x ${bytes}`
const pushed = (program: string): string => `push input && remote "cd input && ${program}"`
const asDataset = (program: string): Pick<Row, 'swarm' | 'peer'> => ({
  swarm: `job -C empty --data set=input -- "cd \\$SWARM_DATA/set && ${program}"`,
  peer: pushed(program)
})

const SMALL_FILES = { prepare: 'small_files input $SIZE', ...asDataset(reads('$((SIZE * 2000))')) }
export const LARGE_FILE = 'mkdir input && eval "$NOISE $SIZE" > input/large.bin'
const UPLOAD = {
  size: 400 * MB,
  prepare: LARGE_FILE,
  swarm: `job -C input -- "${reads('$SIZE')}"`,
  peer: pushed(reads('$SIZE'))
}
const LINES = `seq -f 'step %.0f loss 0.6931 lr 0.0003' $SIZE`
const PRINT_LINES = `"${LINES}" > lines && [ $(wc -l < lines) = $SIZE ]`
const ENDS_WITH_LAST_LINE = '> end && [ $(wc -l < end) = 10 ] && grep -q "step $SIZE " end'
/** For work that is not one job, or whose fixed cost is the point. */
const WHOLE_TIMES = { emptySwarm: 'true', emptyPeer: 'true' }

/** A pipeline and a Makefile, in which each step copies the file of the one before. A new name avoids reuse. */
const CHAIN = `mkdir chain && date +%s%N | tee far/0 > chain/value
echo "name: chain-$(cat far/0)\nsteps:\n  s1: {command: cp value copy}" > chain/steps.yaml
for step in $(seq 2 $SIZE); do
  echo "  s$step: {command: sh -c 'cp \\$SWARM_DATA/last/copy .', data: {last: 'job:s$((step - 1))'}}"
done >> chain/steps.yaml
for step in $(seq $SIZE); do
  echo "far/$step: far/$((step - 1)); $RSYNC_RSH $BENCH_HOST cp '$PWD/far/$((step - 1))' '$PWD/far/$step'"
done > Makefile`

const callWith = (tool: string, bytes: string): string => `cd calls && python3 large_call.py ${tool} ${bytes}`

const SERVICE = `mkdir server && cp "$INPUTS/small_answers.py" server &&
swarm serve -y -C server --name small --ray none --cpus 1 --memory 300MB -- python small_answers.py 0.0.0.0 &&
swarm serve list --json | python3 -c '
import json, sys
gateway = json.load(sys.stdin)
print(gateway["address"].removesuffix("/v1"), gateway["key"])' > gateway`
const requests = (url: string): string => `read -r address key < gateway &&
ab -q -k -c 50 -n $SIZE -H "Authorization: Bearer $key" ${url} > report &&
grep -qE '^Failed requests: +0$' report && ! grep Non-2xx report`

export const ROWS: readonly Row[] = [
  { name: 'data_files_far_over_rsync', goal: 1, size: 5000, roundTripMs: 40, ...SMALL_FILES },
  { name: 'data_files_over_rsync', goal: 1.5, size: 50_000, ...SMALL_FILES },
  { name: 'data_files_repeat_over_rsync', goal: 1, size: 50_000, isRepeat: true, ...SMALL_FILES },
  { name: 'data_large_over_rsync', goal: 1, size: 500 * MB, prepare: LARGE_FILE, ...asDataset(reads('$SIZE')) },
  { name: 'upload_over_rsync', goal: 1, ...UPLOAD },
  { name: 'upload_repeat_over_rsync', goal: 1, isRepeat: true, ...UPLOAD },
  {
    name: 'result_over_rsync',
    goal: 1,
    size: 1000 * MB,
    swarm: 'job -C empty -- "$NOISE $SIZE > large.bin" && [ $(stat -c %s result/*/large.bin) = $SIZE ]',
    peer: 'remote "mkdir output && $NOISE $SIZE > output/large.bin" && pull output'
  },
  {
    name: 'lines_over_ssh',
    goal: 1.5,
    size: 1_000_000,
    swarm: `job -C empty -- ${PRINT_LINES}`,
    peer: `remote ${PRINT_LINES}`,
    emptyPeer: 'remote true'
  },
  {
    name: 'tail_over_ssh',
    goal: 1,
    size: 1_000_000,
    isRepeat: true,
    prepare: `job -C empty --name lines -- "${LINES}" > far/log`,
    swarm: `swarm job logs lines --tail 10 ${ENDS_WITH_LAST_LINE}`,
    peer: `remote 'tail -n 10 log' ${ENDS_WITH_LAST_LINE}`,
    ...WHOLE_TIMES
  },
  {
    name: 'apply_over_copy',
    goal: 1.5,
    size: 50_000,
    prepare: `small_files input $SIZE && cp -r empty project && echo files-$(date +%s) > name &&
      job -C project --name $(cat name) --data set=input -- 'cp -rL --no-preserve=mode $SWARM_DATA/set files'`,
    swarm: `swarm job apply -y $(cat name) && [ -f project/files/0/0.bin ]`,
    peer: 'cp -a result/*/files copy',
    ...WHOLE_TIMES
  },
  {
    name: 'python_call_over_ssh',
    goal: 1,
    size: 100 * MB,
    usesPythonClient: true,
    prepare: 'mkdir calls && cp "$INPUTS/large_call.py" calls',
    swarm: callWith('swarm', '$SIZE'),
    peer: callWith('ssh', '$SIZE'),
    emptySwarm: callWith('swarm', '1'),
    emptyPeer: callWith('ssh', '1')
  },
  {
    name: 'pipeline_over_make',
    goal: 1,
    size: 30,
    programs: ['/usr/bin/make'],
    prepare: CHAIN,
    swarm:
      'cd chain && swarm run -y --ray none --cpus 1 --memory 300MB steps.yaml && cmp value swarm-results/*/s$SIZE/*/copy',
    peer: 'make -s far/$SIZE && cmp far/0 far/$SIZE',
    ...WHOLE_TIMES
  },
  {
    name: 'gateway_over_ssh',
    goal: 4,
    size: 20_000,
    isRepeat: true,
    programs: ['/usr/bin/ab'],
    prepare: SERVICE,
    peerServer: `python3 '$INPUTS/small_answers.py' 127.0.0.1`,
    swarm: requests('$address/small/'),
    peer: requests('http://$FORWARDED/'),
    ...WHOLE_TIMES
  }
]
