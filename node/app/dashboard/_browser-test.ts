/** Tests that need a browser. They are skipped where none is. */
import { existsSync } from 'node:fs'
import ava from 'ava'
import { CHROMIUM } from './_shown-dashboard.ts'

const isThere = existsSync(CHROMIUM)
/** Begins the titles of tests that need a browser, and says if none is there. */
export const NEEDS_BROWSER = `[needs Chromium${isThere ? '' : `, which is not at ${CHROMIUM}: apt-get install chromium`}]`
export const browserTest = isThere ? ava.serial : ava.serial.skip
