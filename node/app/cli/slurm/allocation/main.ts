/** The command of a batch script. It cannot move: stored pools and queued allocations name this path after an update. */
import '../../../daemon/slurm/main.ts'
