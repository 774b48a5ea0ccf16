import { ATTESTATION_PARSERS } from './attestation-parsers.ts'
import type { Parser } from './fuzz.ts'
import { IMAGE_PARSERS } from './image-parsers.ts'
import { MEMBER_PARSERS } from './member-parsers.ts'
import { MONITOR_PARSERS } from './monitor-parsers.ts'
import { TEXT_PARSERS } from './text-parsers.ts'
import { WIRE_PARSERS } from './wire-parsers.ts'

/** All fuzz targets of `npm run fuzz` and of the unit test. */
export const PARSERS: readonly Parser[] = [
  ...TEXT_PARSERS,
  ...IMAGE_PARSERS,
  ...WIRE_PARSERS,
  ...MEMBER_PARSERS,
  ...MONITOR_PARSERS,
  ...ATTESTATION_PARSERS
]
