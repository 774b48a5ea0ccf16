/**
 * AVA settings for `*.system.test.ts`: tests that need root, Python, WireGuard or several processes. Each AVA process
 * runs one test at a time, and lanes.ts decides how many such processes share the machine.
 */
export default {
  files: ['{proto,protocol,node,testnet,scripts}/**/*.system.test.ts'],
  extensions: ['ts'],
  require: ['./scripts/runner/ava-worker.ts'],
  concurrency: 1,
  serial: true,
  // This is long, because on a busy machine a working test can take minutes without any output.
  timeout: '10m'
}
