/** `import { connect } from 'swarm/client'`: the JavaScript and TypeScript client. */
export { connect, type ConnectOptions } from './connect.ts'
export { SwarmError } from '../../../protocol/errors.ts'
export { JobFailedError } from './job-failed.ts'
export type * from './swarm.ts'
export type * from './types.ts'
