/** Builds the CUDA mock, and prints the path of its wheel. */
import { buildMockCuda, whyNoMockCuda } from './mock.ts'

const missing = await whyNoMockCuda()
if (missing) throw new Error(`the CUDA mock ${missing}`)
process.stdout.write(`${(await buildMockCuda()).wheel}\n`)
