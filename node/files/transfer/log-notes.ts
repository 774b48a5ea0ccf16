/** Prefixes of the lines that a provider adds to a program's log. */

/** Written before the program starts, for example about restored checkpoints. */
export const NOTE = 'swarm: '
/** Written while the program runs, so possibly in the middle of one of its lines. */
export const SAVING_NOTE = `${NOTE}saving checkpoints: `
export const VOLUME_NOTE = `${NOTE}volume `
export const IDLE_NOTE = `${NOTE}idle GPUs: `
export const SCALING_NOTE = `${NOTE}autoscaling: `
export const INPUT_NOTE = `${NOTE}standard input: `
export const DIFFERENCE_NOTE = `${NOTE}the run differs from a local one: `
export const HUB_NOTE = `${NOTE}model hub: `
/** Written when a process waits at a breakpoint. `_swarm_debug` writes such lines too. */
export const DEBUGGER_NOTE = `${NOTE}debugger: `

/** Prefix of an outcome's `detail` when the exit code comes from the setup script. */
export const SETUP_FAILURE = 'the setup script failed: '
/**
 * Prefix of an outcome's `detail` when a strict job fails because its environment differs from its project's. The
 * differences follow.
 */
export const STRICT_FAILURE = 'the job is strict, and differs from its project: '

/** These two lines enclose the setup script's output and the subsequent list of differences from the project. */
export const CHECK_PENDING = `${NOTE}the packages are checked after the setup script`
export const CHECK_DONE = `${NOTE}the packages are checked`
