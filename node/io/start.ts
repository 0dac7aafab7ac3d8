/** Parses the command line, and starts a member, a trial ensemble or a command. */

import { readFileSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { parseArgs } from 'node:util'
import { setFlagsFromString } from 'node:v8'
import { CpuLimit } from '../../lib/base/io/control-groups.ts'
import { imitatedImage } from '../config/image/layout.ts'
import { restrictNewFiles, tightenExistingFiles } from './disk/file-modes.ts'
import { pathInPackage } from './package-root.ts'
import { EXIT_DATA_DIR, EXIT_INVALID } from './process/exit-codes.ts'
import { environmentAsMap, loadMemberConfig, type MemberSettings } from './process/member-config.ts'
import { awaitMounts, mountProblem } from './process/mounts.ts'
import { IS_OLDER_NODE } from './process/older-node.ts'
import { prepareFiles, runIfProgram } from './process/run-program.ts'
import { v8Flags } from './process/v8-flags.ts'
import { runMember } from './run-member.ts'

/**
 * Whether the npm package's command is running. It starts an ensemble by default, whereas main.js
 * starts one member.
 */
const IS_COMMAND: boolean = /^zkcluster(\.js)?$/.test(basename(process.argv[1] ?? ''))
const NAME = IS_COMMAND ? 'zkcluster' : 'main.js'
const BY_VARIABLES = `
  main.js              configured by the variables of the official image (ZOO_DATA_DIR …)
  main.js --prepare    only writes zoo.cfg and myid from these variables
  main.js <program> …  writes them, and runs another program in place of the member`
const USAGE = `A ZooKeeper member, in the foreground:
  ${NAME} path/to/zoo.cfg
  ${NAME} <clientPort> <dataDir> [tickTime] [maxClientCnxns]${IS_COMMAND ? '' : BY_VARIABLES}
Several on this machine:
  ${NAME} ${IS_COMMAND ? '' : '--laptop '}[--voters 3] [--observers 1] [--data folder]
Hands the leadership over, to member 2 or to any synchronised voter (credentials in ZK_ADMIN_AUTH):
  ${NAME} --hand-over 127.0.0.1:8081,127.0.0.1:8082,127.0.0.1:8083 [--to 2]
Checks a configuration without changing anything, also beside a running server:
  ${NAME} --check path/to/zoo.cfg
Creates the passwords of a new ensemble's super user and members, as files in a folder:
  ${NAME} --generate-passwords folder
Whether a member serves, by its configuration or as that of this container (exit code 0 or 1):
  ${NAME} --health [path/to/zoo.cfg]
`

// Older versions of V8 don't know all of these flags.
if (!IS_OLDER_NODE) for (const flag of v8Flags(new CpuLimit().cores())) setFlagsFromString(flag)

if (!IS_COMMAND && !isStartScript(process.argv.slice(2))) runIfProgram(process.argv.slice(2))
const { values, positionals } = parseOrExplain()

// Each kind of start loads only the modules that it needs.
if (values.check) {
  const unmounted = await mountProblem(positionals)
  if (unmounted !== undefined) {
    process.stdout.write(`Error: ${unmounted}\n`)
    process.exit(EXIT_INVALID)
  }
  const { checkConfig } = await import('./check/check-config.ts')
  const { config } = loadMemberConfig(positionals, environmentAsMap(process.env))
  const { text, isValid } = await checkConfig(config)
  // Exit explicitly, because a lookup or a Kerberos ticket may keep the process alive.
  process.stdout.write(text, () => process.exit(isValid ? 0 : EXIT_INVALID))
} else if (values.health) {
  const { memberArguments, healthProblem } = await import('./process/health-check.ts')
  const args =
    positionals.length > 0 ? argumentsOf(positionals) : await memberArguments(process.argv[1] ?? '')
  const reason = await healthProblem(args, environmentAsMap(process.env))
  if (reason !== undefined) {
    process.stdout.write(`${reason}\n`)
    process.exitCode = 1
  }
} else if (values['generate-passwords'] !== undefined) {
  const { generatePasswords } = await import('./process/generate-passwords.ts')
  try {
    process.stdout.write(generatePasswords(values['generate-passwords']))
  } catch (error) {
    process.stderr.write(`The passwords were not generated: ${(error as Error).message}\n`)
    process.exitCode = EXIT_INVALID
  }
} else if (values.prepare) {
  prepareFiles()
} else if (values['hand-over'] !== undefined) {
  const { handOver } = await import('./process/hand-over-command.ts')
  const { AdminClient } = await import('../../lib/base/io/admin-client.ts')
  const { DEFAULT_AUTH } = await import('../../lib/base/io/query-member.ts')
  const { clientFlags, httpsStoresOf, loginRulesOf } = await import('./tls/client-key-stores.ts')
  const { LOCAL_SECRETS } = await import('../../lib/base/io/admin-secret.ts')
  LOCAL_SECRETS.useUnlessOverridden(process.env)
  const flags = clientFlags(process.env)
  let settings = {}
  try {
    const loginRules = loginRulesOf(flags, process.env)
    // Without this, a store that can't be read would look like a member that doesn't answer.
    const stores = await httpsStoresOf(flags)
    settings = { loginRules, httpsOptions: () => stores }
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n`)
    process.exit(EXIT_INVALID)
  }
  process.exitCode = await handOver({
    admins: values['hand-over'].split(',').map(address => new AdminClient(address, settings)),
    to: values.to,
    auth: process.env['ZK_ADMIN_AUTH'] ?? DEFAULT_AUTH,
    print: line => void process.stdout.write(`${line}\n`),
  })
} else if (values.laptop && !(values.voters === '1' && Number(values.observers ?? 0) === 0)) {
  restrictNewFiles()
  const { runLaptop } = await import('./dev/laptop.ts')
  await runLaptop({
    voters: Number(values.voters),
    observers: Number(values.observers ?? 1),
    dataDir: values.data,
  })
} else {
  restrictNewFiles()
  const environment = environmentAsMap(process.env)
  const settings = values.laptop
    ? loadMemberConfig(['--laptop', values.data], environment)
    : values.pod
      ? await loadPodConfig(environment)
      : await loadOwnConfig(argumentsOf(positionals), environment)
  tightenExistingFiles(settings.config, settings.pod && dirname(settings.pod.configPath))
  await runMember(settings, packageVersion())
}

function parseOrExplain() {
  try {
    noOtherScript(process.argv.slice(2))
    const parsed = parseArgs({
      allowPositionals: true,
      options: {
        laptop: { type: 'boolean', default: false },
        voters: { type: 'string' },
        observers: { type: 'string' },
        data: { type: 'string' },
        pod: { type: 'boolean', default: false },
        prepare: { type: 'boolean', default: false },
        check: { type: 'boolean', default: false },
        health: { type: 'boolean', default: false },
        'generate-passwords': { type: 'string' },
        'hand-over': { type: 'string' },
        to: { type: 'string' },
        help: { type: 'boolean', short: 'h', default: false },
        version: { type: 'boolean', default: false },
      },
    })
    const { values, positionals } = parsed
    const { voters = '3', observers, data = 'data' } = values
    if (!/^[1-9]$/.test(voters)) throw new Error('--voters is a number from 1 to 9')
    if (!/^\d$/.test(observers ?? '1')) throw new Error('--observers is a number up to 9')
    if (values.check && positionals.length !== 1) {
      throw new Error('--check needs the path of a zoo.cfg')
    }
    if (values.laptop && positionals.length > 0) {
      const [word] = positionals
      throw new Error(`${word} is no option; npm wants them behind --: npm start -- --voters 5`)
    }
    // Options such as `--voters 5` describe a trial ensemble on this machine, so they imply
    // `--laptop`.
    const describesSeveral = [values.voters, observers, values.data].some(
      each => each !== undefined,
    )
    const laptop = values.laptop || (positionals.length === 0 && describesSeveral)
    if (!values.help && !values.version) {
      return { values: { ...values, voters, data, laptop }, positionals }
    }
    process.stdout.write(values.help ? USAGE : `${packageVersion()}\n`)
    return process.exit(0)
  } catch (error) {
    // Keep only the first sentence of the message. The rest is advice that Node.js has appended.
    const [reason] = (error as Error).message.split('. ')
    process.stderr.write(`${reason}\n${USAGE}`)
    return process.exit(EXIT_INVALID)
  }
}

/**
 * Checks whether the arguments are `zkServer.sh start-foreground`, the official image's default
 * command. zkcluster handles that command itself, instead of running a script.
 */
function isStartScript([script, command = 'start-foreground']: readonly string[]): boolean {
  return script === 'zkServer.sh' && command === 'start-foreground'
}

/**
 * Throws if the first argument is a shell script. `runIfProgram` would already have run the script
 * if it existed as a program. Without this check, the name would be mistaken for the path of a
 * zoo.cfg.
 */
function noOtherScript(words: readonly string[]): void {
  const [script = ''] = words
  if (!script.endsWith('.sh') || isStartScript(words)) return
  throw new Error(`${script}: no such program; expected an executable file that begins with #!`)
}

/** The official image starts with `zkServer.sh start-foreground`, which is the default here. */
function argumentsOf(given: readonly string[]): readonly string[] {
  const rest = given[0] === 'zkServer.sh' ? given.slice(1) : given
  return rest[0] === 'start-foreground' ? rest.slice(1) : rest
}

async function loadOwnConfig(
  args: readonly string[],
  environment: ReadonlyMap<string, string>,
): Promise<MemberSettings> {
  if (!(await awaitMounts(args))) process.exit(EXIT_DATA_DIR)
  const settings = loadMemberConfig(args, environment)
  if (imitatedImage(environment) === undefined) return settings
  const { deferToStandalone } = await import('./image/defer-to-standalone.ts')
  return { ...settings, config: await deferToStandalone(settings.config) }
}

/**
 * Loads the configuration in a pod, which is how the operator starts members
 * (docs/internals/operator.md).
 */
async function loadPodConfig(environment: ReadonlyMap<string, string>): Promise<MemberSettings> {
  const { preparePod } = await import('./process/pod.ts')
  const pod = await preparePod(environment)
  return { ...loadMemberConfig([pod.configPath], environment), pod }
}

/**
 * Reads the version from package.json. The compiled JavaScript has the same relative path to it as
 * this file.
 */
function packageVersion(): string {
  const path = pathInPackage('package.json')
  return (JSON.parse(readFileSync(path, 'utf8')) as { version: string }).version
}
