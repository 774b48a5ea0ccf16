/**
 * Runs the npm scripts of this repository, such as `npm start` and `npm test`. It first installs what the script needs,
 * unless that is done already, and then starts the script on Node 24. It is plain JavaScript, since it has to run on
 * Node 20 with nothing installed.
 */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { homedir, userInfo } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { say, SetupError, USE_WSL } from '../node/app/setup/progress.mjs'
import { isRootInUsersFolder, returnToOwner, SUDO_PATH, sudoFinds } from '../node/core/sudo.mjs'
import { handOver, runAsChild } from './setup/exec.mjs'
import { findNode, installPackages } from './setup/packages.mjs'

// This signal would open Node's inspector to every local user, and Node 20 has no flag against it.
process.on('SIGUSR1', () => {})

const root = dirname(dirname(fileURLToPath(import.meta.url)))

const GPU_TESTS = ['testnet/gpu/acceptance', 'testnet/gpu/nccl']

/**
 * The scripts by name.
 * - `needs`: with 'packages', only the npm packages and Node 24 are installed. With 'provider', the system's programs and
 *   Python are installed too, and the script does not start without them. With 'what there is', it starts even if they
 *   cannot be installed.
 * - `anySandbox`: the provider needs no full sandbox, which users and most containers cannot have. Off Linux, the
 *   script does without a provider.
 * - `allPackages`: with `anySandbox`, installs all system packages even without privileges. vLLM needs the compilers.
 * - `settings`: reads .env.
 * - `testPrograms`: installs the other programs that tests use, or names them.
 * - `root`: needs root for network namespaces. That is checked first, since the installation takes minutes.
 */
const COMMANDS = {
  start: { needs: 'packages', run: ['node/app/cli/main.ts', 'start'], settings: true },
  demo: { needs: 'provider', run: ['testnet/demo.ts'], anySandbox: true },
  example: { needs: 'provider', run: ['testnet/examples/runner/main.ts'], root: true },
  soak: { needs: 'provider', run: ['testnet/soak/main.ts'], root: true },
  test: { needs: 'what there is', run: ['scripts/test.ts', 'quick'], anySandbox: true },
  'test:all': { needs: 'what there is', run: ['scripts/test.ts', 'all'], testPrograms: true },
  'test:ci': { needs: 'what there is', run: ['scripts/ci/main.ts'] },
  'test:tier1': { needs: 'what there is', run: ['scripts/test.ts', 'tier1'], testPrograms: true },
  'test:tier2': { needs: 'what there is', run: ['scripts/test.ts', 'tier2'], testPrograms: true },
  'test:unit': { needs: 'packages', run: ['scripts/test.ts', 'unit'] },
  // One lane, because vLLM takes a whole GPU.
  'test:gpu': {
    needs: 'provider',
    run: ['scripts/test.ts', 'system', '--lanes=1', ...GPU_TESTS],
    root: true,
    anySandbox: true,
    allPackages: true
  },
  'test:vm': { needs: 'provider', run: ['testnet/vm/main.ts'], root: true },
  check: { needs: 'packages', run: ['scripts/check.ts'] },
  bench: { needs: 'what there is', run: ['scripts/bench/main.ts'] },
  'bench:data': { needs: 'what there is', run: ['scripts/bench/main.ts', '--group=data'] },
  'bench:tune': { needs: 'what there is', run: ['scripts/bench/main.ts', '--group=tune'] },
  'bench:map': { needs: 'what there is', run: ['scripts/bench/main.ts', '--group=map'] },
  'bench:train': { needs: 'what there is', run: ['scripts/bench/main.ts', '--group=train'] },
  'bench:serve': { needs: 'what there is', run: ['scripts/bench/main.ts', '--group=serve'] },
  'bench:dashboard': { needs: 'what there is', run: ['scripts/bench/main.ts', '--group=dashboard'] },
  'bench:net': { needs: 'what there is', run: ['scripts/bench/main.ts', '--group=net'] },
  'bench:busy': { needs: 'packages', run: ['scripts/bench/busy/main.ts'] },
  'bench:lab': { needs: 'packages', run: ['scripts/bench/main.ts', '--group=lab'] },
  'bench:placement': { needs: 'packages', run: ['scripts/bench/main.ts', '--group=placement'] },
  'bench:reputation': { needs: 'packages', run: ['scripts/bench/main.ts', '--group=reputation'] },
  'bench:sim': { needs: 'packages', run: ['scripts/bench/main.ts', '--group=sim'] },
  fuzz: { needs: 'packages', run: ['scripts/fuzz/main.ts'] },
  docs: { needs: 'packages', run: ['scripts/docs/site/build.ts'] },
  gen: { needs: 'packages', run: ['scripts/gen.ts'] },
  install: { needs: 'packages' },
  setup: { needs: 'provider' }
}

/** @param {string | undefined} name @param {string[]} args */
async function main(name, args) {
  const command = Object.hasOwn(COMMANDS, name ?? '') ? COMMANDS[name] : undefined
  if (command === undefined) {
    throw new SetupError(`unknown command '${name ?? ''}'; accepted: ${Object.keys(COMMANDS).join(', ')}`)
  }
  if (process.platform === 'win32') throw new SetupError(USE_WSL)
  if (command.root === true && process.platform === 'linux' && process.getuid?.() !== 0) {
    const words = [name, ...(args.length === 0 ? [] : ['--', ...args])].join(' ')
    const sudo = sudoFinds('node', process.execPath) ? 'sudo' : 'sudo env "PATH=$PATH"'
    throw new SetupError(
      `this makes a network of several nodes here and needs root; type:\n\n  ${sudo} npm run ${words}\n`
    )
  }
  if (process.getuid?.() === 0 && process.env.SUDO_UID !== undefined) mendSudoEnvironment()
  await installPackages(root)
  const node = findNode(root)
  const needsProvider = command.needs !== 'packages' && (process.platform === 'linux' || command.anySandbox !== true)
  if (needsProvider && !isSetUp(node, command)) {
    // The set-up has said what is missing.
    if (command.needs === 'provider') process.exit(1)
    say('  ! what needs the missing parts is skipped')
  }
  if (command.testPrograms === true)
    spawnSync(join(root, 'scripts', 'setup', 'test-programs.sh'), { stdio: ['ignore', 'inherit', 'inherit'] })
  if (command.run === undefined) return say('  ✓ everything is installed')
  const [target, ...first] = command.run
  const file = join(root, '.env')
  const isUsersClone = isRootInUsersFolder(root)
  const env = {
    ...process.env,
    NODE_COMPILE_CACHE: isUsersClone
      ? join(userInfo().homedir, '.cache', 'swarm', 'node')
      : join(root, 'node_modules', '.cache', 'node'),
    ...(command.settings === true && existsSync(file) ? { SWARM_DOT_ENV: file } : {})
  }
  const words = ['--disable-sigusr1', join(root, target), ...first, ...args]
  if (isUsersClone) runAsChild(node, words, env, () => returnToOwner(root))
  else handOver(node, words, env)
}

/** A user's PATH lacks root's programs. `sudo -E` and macOS keep the user's home, whose npm cache must stay theirs. */
function mendSudoEnvironment() {
  const { env } = process
  env.PATH = `${env.PATH}:${SUDO_PATH}`
  if (isRootInUsersFolder(homedir())) env.npm_config_cache = join(userInfo().homedir, '.npm')
}

/** The settings that matter to the set-up. */
const SETUP_VARIABLES = ['SWARM_PYTHON', 'SWARM_CONDA_MIRROR', 'SWARM_DATA_DIR', 'SWARM_SANDBOX']

/**
 * Runs the set-up, which shows its progress and what is missing on stderr. Its stdout is for programs. Variables that
 * are for the script alone, such as SWARM_SEEDS for tests, are left out: Swarm refuses those that it does not know.
 * @param {string} node
 * @param {{ anySandbox?: boolean, allPackages?: boolean }} command
 */
function isSetUp(node, { anySandbox, allPackages }) {
  const program = anySandbox
    ? [join(root, 'scripts/setup/any-sandbox.ts'), ...(allPackages ? ['--all-packages'] : [])]
    : [join(root, 'node/app/cli/main.ts'), 'setup']
  const args = ['--disable-sigusr1', ...program]
  const isKept = ([name]) => !name.startsWith('SWARM_') || SETUP_VARIABLES.includes(name)
  const env = Object.fromEntries(Object.entries(process.env).filter(isKept))
  return spawnSync(node, args, { env, stdio: ['ignore', 'ignore', 'inherit'] }).status === 0
}

main(process.argv[2], process.argv.slice(3)).catch((error) => {
  say(error instanceof SetupError ? `\n${error.message}` : error.stack)
  process.exitCode = 1
})
