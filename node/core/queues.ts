/** Queues that run work in sequence. They are defined in `privileged/`, which imports nothing from other folders. */
export { Queue, KeyedQueue } from '../machine/privileged/queues.ts'
