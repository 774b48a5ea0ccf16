/** The random number generator of the simulated state machines. */
import { labelHash, type Rng, Sfc32 } from '../../../protocol/rng.ts'

/** State machines fork it by label at every transition. A fork costs one draw, and not three as with `createRng`. */
export class SimRng extends Sfc32 implements Rng {
  constructor(a: number, b = 0x9e3779b9, c = 0x243f6a88) {
    super(a, b, c)
  }

  fork(label: string): SimRng {
    return new SimRng(this.uint32(), labelHash(label), this.c)
  }
}
