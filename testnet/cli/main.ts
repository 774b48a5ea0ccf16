/** The entry point of `swarm-testnet`. */
import '../../node/core/no-inspector.ts'
import { execute } from '../../node/app/command/command.ts'
import { exitOnClosedPipe } from '../../node/app/terminal/output.ts'
import { mendUserFolders } from '../../node/core/disk/user-folders.ts'
import { program } from './program.ts'

mendUserFolders()
exitOnClosedPipe(false)
process.exitCode = await execute(program, process.argv.slice(2))
