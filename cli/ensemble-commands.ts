/** Commands of zkCli.sh about the ensemble's members. */
import type { ZnodeData } from '../client/znodes.ts'
import {
  parseMembership,
  parseVersion,
  printHostPort,
  printMembershipLines,
} from '../lib/wire/config-string.ts'
import { parseIntegerArgument } from './argument-values.ts'
import type { Command, CommandArgs, CommandContext } from './command.ts'
import { CommandError } from './errors.ts'
import { flagOption, valueOption } from './options.ts'
import { statJson, statText } from './stat-text.ts'

/** The line `version host:port,host:port` with the client addresses of the ensemble. */
function clientText(text: string): string {
  const { members } = parseMembership(text, true)
  const [version = ''] = /(?<=^version=).*/m.exec(text) ?? []
  const places = members.flatMap(({ clientAddress }) => clientAddress ?? [])
  return `${version} ${places.map(printHostPort).join(',')}`
}

function configJson({ text, stat }: ZnodeData): object {
  return { config: text.split('\n').filter(line => line !== ''), stat: statJson(stat) }
}

/** Reads a dynamic configuration file or a zoo.cfg. Only the `server.N` lines are used. */
function membersOf(path: string, { readFile }: CommandContext): readonly string[] {
  const lines = readFile(path).split(/\r?\n/)
  const wanted = lines.filter(line => /^\s*(server|group|weight)\.\d+\s*=/.test(line))
  if (wanted.length === 0) {
    const advice = 'the file that dynamicConfigFile= names has them'
    throw new CommandError(`Error processing ${path}: no server.N= line`, advice)
  }
  return printMembershipLines(parseMembership(wanted.join('\n'), true))
}

function changeOf({ values }: CommandArgs, world: CommandContext) {
  const list = (name: string): string[] | undefined => values.get(name)?.split(',')
  const [joining, leaving, members, file] = [
    list('add'),
    list('remove'),
    list('members'),
    values.get('file'),
  ]
  const isWhole = members !== undefined || file !== undefined
  if (isWhole && (joining !== undefined || leaving !== undefined)) {
    throw new CommandError(
      "Can't use -file or -members together with -add or -remove (mixing incremental and " +
        'non-incremental modes is not allowed)',
    )
  }
  if (members !== undefined && file !== undefined) {
    throw new CommandError(
      "Can't use -file and -members together (conflicting non-incremental modes)",
    )
  }
  if (!isWhole && joining === undefined && leaving === undefined) {
    throw new CommandError(`reconfig ${RECONFIG_USAGE}`)
  }
  const version = values.get('v')
  return {
    joining,
    leaving: leaving?.map(id => parseIntegerArgument('-remove', id, 0)),
    members: file === undefined ? members : membersOf(file, world),
    fromConfig: version === undefined ? undefined : parseVersion(version),
  }
}

const RECONFIG_USAGE =
  '[-s] [-v version] [[-file path] | [-members serverID=host:port1:port2;port3[,...]*]] | ' +
  '[-add serverId=host:port1:port2;port3[,...]]* [-remove serverId[,...]*]'

export const ENSEMBLE_COMMANDS: Readonly<Record<string, Command>> = {
  config: {
    usage: '[-c] [-w] [-s]',
    does: "prints the ensemble's dynamic configuration",
    options: {
      c: flagOption('prints only the version and the client addresses'),
      w: flagOption('sets a watch, and prints an event at the next change'),
      s: flagOption('also prints the stat'),
    },
    words: [0, 0],
    run: async ({ flags }, { zk, watch, dateText }) => {
      const config = await zk.getConfig({ watch: flags.has('w') ? watch : undefined })
      const lines = [flags.has('c') ? clientText(config.text) : config.text]
      if (flags.has('s')) lines.push(statText(config.stat, dateText))
      return { text: lines.join('\n'), json: configJson(config) }
    },
  },
  reconfig: {
    usage: RECONFIG_USAGE,
    does: 'adds, changes or removes members of the ensemble',
    options: {
      s: flagOption('also prints the stat'),
      v: valueOption('version', 'fails unless the configuration has this version, in hexadecimal'),
      file: valueOption('path', 'replaces all members with the server lines in this file'),
      members: valueOption('line,line', 'replaces all members with these server lines'),
      add: valueOption('line,line', 'adds or changes these members'),
      remove: valueOption('id,id', 'removes these members'),
    },
    words: [0, 0],
    run: async (given, world) => {
      const config = await world.zk.reconfig(changeOf(given, world))
      const lines = [`Committed new configuration:\n${config.text}`]
      if (given.flags.has('s')) lines.push(statText(config.stat, world.dateText))
      return { text: lines.join('\n'), json: configJson(config) }
    },
  },
}
