/** The trials that are too slow for the gate. */
import { testSeeds } from './_test.ts'

testSeeds('Ray tasks, Ray Data, Tune and the Trainer lose no row silently', [73, 76, 78, 79])
testSeeds('in the weaker sandboxes, restless files survive, and four writers lose no part silently', [54, 56, 64, 66])
testSeeds('a deputy restarts programs after the loss of a provider, and not of its host', [81, 85, 86])
