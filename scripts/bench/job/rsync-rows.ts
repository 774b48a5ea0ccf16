/** The transfers that `beside-rsync.ts` times, each with Swarm and with rsync or ssh. */

/**
 * One comparison. Its commands are shell scripts that run on the requester, in a directory of their own. They can use:
 * - `job ARGS`: `swarm run`, which downloads its result to `result/`
 * - `push DIR` and `pull DIR`: rsync to and from the other machine
 * - `remote COMMAND`: ssh, in the directory that holds what was pushed
 * - `small_files DIR COUNT`: new files of 2,000 bytes; `$NOISE BYTES`: a command that prints new, incompressible bytes
 * - `$SIZE`, and the directory `empty`
 */
export interface Row {
  name: string
  goal: number
  /** A number of files, bytes or lines. */
  size: number
  /** Creates the input, in an empty directory. */
  prepare?: string
  swarm: string
  peer: string
  /** The peer's empty run, which is subtracted. @default an rsync of `empty`, and an ssh */
  emptyPeer?: string
  /** Whether all pairs send the input of the warm-up again, unchanged. */
  isRepeat?: boolean
  roundTripMs?: number
}

const MB = 1_000_000

/** A program that reads all files below the current directory, and fails unless they have this many bytes. */
const reads = (bytes: string): string => `find . -name '*.bin' -exec cat {} + | wc -c | grep -x ${bytes}`
const pushed = (program: string): string => `push input && remote "cd input && ${program}"`
const asDataset = (program: string): Pick<Row, 'swarm' | 'peer'> => ({
  swarm: `job -C empty --data set=input -- "cd \\$SWARM_DATA/set && ${program}"`,
  peer: pushed(program)
})

const SMALL_FILES = { prepare: 'small_files input $SIZE', ...asDataset(reads('$((SIZE * 2000))')) }
const LARGE_FILE = 'mkdir input && eval "$NOISE $SIZE" > input/large.bin'
const UPLOAD = {
  size: 400 * MB,
  prepare: LARGE_FILE,
  swarm: `job -C input -- "${reads('$SIZE')}"`,
  peer: pushed(reads('$SIZE'))
}
const PRINT_LINES = `"seq -f 'step %.0f loss 0.6931 lr 0.0003' $SIZE" > lines && [ $(wc -l < lines) = $SIZE ]`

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
  }
]
