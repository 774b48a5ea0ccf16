/**
 * The entry point that Slurm batch scripts run. Do not move this file: saved pools and queued allocations still refer
 * to its path after an update.
 */
import '../../../daemon/slurm/main.ts'
