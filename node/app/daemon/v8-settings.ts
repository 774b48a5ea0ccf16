/** Settings of V8 that keep an idle node small. They apply as soon as this file is imported. */
import { setFlagsFromString } from 'node:v8'

// The young generation would grow to 64 MiB and stay there. Its limit cannot be changed any more at this point, but its growth
// can: with a factor of one it stays at 2 MiB.
setFlagsFromString('--semi-space-growth-factor=1')
// A full collection stops a node for 50-150 ms, and V8 would run one during every tenth job. So the heap may grow more before
// that, and `collectWhenIdle` (memory.ts) returns the memory instead of V8's own memory reducer.
setFlagsFromString('--heap-growing-percent=60')
setFlagsFromString('--memory-reducer-gc-count=0')
// Transfer buffers live outside the heap, and V8 would run a full collection for every 32 to 64 MB of them. Those
// collections dominated CPU time during model downloads.
setFlagsFromString('--external-memory-accounted-in-global-limit')
