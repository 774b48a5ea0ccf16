/** The entry point of `swarm-testnet`. */
import '../../node/core/no-inspector.ts'
import { execute } from '../../node/app/command/command.ts'
import { exitOnClosedPipe } from '../../node/app/terminal/output.ts'
import { mendUserFolders } from '../../node/core/disk/user-folders.ts'
import { ROOT } from '../../node/core/installation.ts'
import { returnToOwner } from '../../node/core/sudo.mjs'
import { program } from './program.ts'

mendUserFolders()
exitOnClosedPipe(false)
process.on('exit', () => returnToOwner(ROOT))
process.exitCode = await execute(program, process.argv.slice(2))
