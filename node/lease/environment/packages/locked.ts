/** Reads the lock of the managed environment. */
import { readFileSync } from 'node:fs'
import { LOCK_FILE } from '../python-lock.ts'
import { parseRequirements, type Requirement } from './requirements.ts'

let locked: Requirement[] | undefined

/** Returns a package's entry in the managed environment's lock, which every provider has installed. */
export function lockedPackage(name: string): Requirement | undefined {
  locked ??= parseRequirements(readFileSync(LOCK_FILE, 'utf8'))
  return locked.find((each) => each.name === name)
}
