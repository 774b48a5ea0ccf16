/** V8 flags that keep an idle node's memory use low. They take effect when this file is imported. */
import { setFlagsFromString } from 'node:v8'
import { limitYoungGeneration } from './young-generation.ts'

limitYoungGeneration()
// A full collection pauses the node for 50-150 ms, and V8 would run one during every tenth job. So let the heap grow
// further between collections, and disable V8's memory reducer: `collectWhenIdle` (memory.ts) frees the memory instead.
setFlagsFromString('--heap-growing-percent=60')
setFlagsFromString('--memory-reducer-gc-count=0')
// Transfer buffers live outside the heap, and V8 would run a full collection for every 32 to 64 MB of them. Those
// collections dominated CPU time during model downloads.
setFlagsFromString('--external-memory-accounted-in-global-limit')
// V8 collects young buffers once they have four times this size. By default that comes too late: they reach the limit
// for a full collection first. This costs an idle node 3 MiB.
setFlagsFromString('--scavenger-max-new-space-capacity-mb=4')
