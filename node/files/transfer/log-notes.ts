/** How the lines begin that a provider adds to the log of a program. */

/** Before the program starts, for example about restored checkpoints. */
export const NOTE = 'swarm: '
/** While the program runs, and so possibly in the middle of one of its lines. */
export const SAVING_NOTE = `${NOTE}saving checkpoints: `
export const VOLUME_NOTE = `${NOTE}volume `
export const HUB_NOTE = `${NOTE}model hub: `
/** A process waits at a breakpoint. `_swarm_debug` writes such lines too. */
export const DEBUGGER_NOTE = `${NOTE}debugger: `

/** Begins the detail of an outcome whose exit code is that of the setup script. */
export const SETUP_FAILURE = 'the setup script failed: '
/** Begins the detail of an outcome that lists differences from the project. */
export const STRICT_FAILURE = 'the job is strict, and differs from its project: '

/** These enclose the output of a setup script and the differences from the project, which follow it. */
export const CHECK_PENDING = `${NOTE}the packages are checked after the setup script`
export const CHECK_DONE = `${NOTE}the packages are checked`
