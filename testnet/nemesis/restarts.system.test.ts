/** Plain programs lose a provider, on one member and on two. */
import { testSeeds } from './_test.ts'

testSeeds('restarted programs resume, and return each row once', [1, 2, 3, 9, 10])
