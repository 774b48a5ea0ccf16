/** The layout of `--help`. */
import { type Command, Help, type HelpConfiguration, type Option } from 'commander'

/** Heading of the flags that every command has. */
export const GLOBAL_GROUP = 'Global options:'

/** Heading of a command's most used flags. It must match the heading in the tables of settings and job fields. */
export const COMMON_GROUP = 'Common options:'

const defaultHelp = new Help()

export const HELP_LAYOUT: HelpConfiguration = {
  sortSubcommands: false,
  showGlobalOptions: false,
  // Every command has options, so `[options]` would only take space from the descriptions.
  subcommandTerm: (command) => defaultHelp.subcommandTerm(command).replace(' [options]', ''),
  groupItems<T extends Command | Option>(all: T[], visible: T[], groupOf: (item: T) => string): Map<string, T[]> {
    const groups = [...defaultHelp.groupItems(all, visible, groupOf)]
    // The global flags are defined first, but matter least.
    return new Map(groups.toSorted(([a], [b]) => Number(a === GLOBAL_GROUP) - Number(b === GLOBAL_GROUP)))
  }
}
