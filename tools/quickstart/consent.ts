/** The throw-away cluster changes the user's machine, so the quickstart asks first. */
import { readSync } from 'node:fs'
import { isatty } from 'node:tty'
import { Failure } from '../release/programs.ts'

const PLAN =
  'kind is not installed. The quickstart can run a throw-away Kubernetes on this machine instead.\n' +
  'That installs any missing system packages with apt-get, such as containerd, etcd, buildah and\n' +
  'iptables, and --remove does not uninstall them.'
const ALTERNATIVES =
  'Nothing was installed. To agree, run: npm run quickstart -- --throw-away\n' +
  'Or install kind, or use an existing cluster: npm run quickstart -- --context NAME'

/** Returns the user's answer, or undefined if there is no terminal. */
type Ask = (question: string) => string | undefined

/** Throws Failure unless the user agrees. */
export function askToInstall(ask: Ask = askOnTerminal): void {
  const answer = ask(`${PLAN}\nContinue? [y/N] `)
  if (answer === undefined) throw new Failure(`${PLAN}\n${ALTERNATIVES}`)
  if (!/^y(es)?$/i.test(answer.trim())) throw new Failure(ALTERNATIVES)
}

function askOnTerminal(question: string): string | undefined {
  if (!isatty(0)) return undefined
  process.stderr.write(question)
  const line = Buffer.alloc(256)
  return line.toString('utf8', 0, readSync(0, line))
}
