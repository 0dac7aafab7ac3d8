/** The JAAS file that Bitnami's image writes from its variables. */
import type { ConfigFindings } from '../problems.ts'
import type { BitnamiVariables } from './bitnami-variables.ts'

type Option = readonly [name: string, value: string]

const MODULE = 'org.apache.zookeeper.server.auth.DigestLoginModule'

/** Builds the JAAS file. Its section `Client` is for zkCli.sh in the container. */
export function bitnamiJaas(variables: BitnamiVariables, findings: ConfigFindings): string {
  const sections: string[] = []
  if (variables.flag('ZOO_ENABLE_AUTH')) {
    sections.push(section('Server', users('ZOO_SERVER', variables, findings)))
    const client = login('ZOO_CLIENT', variables)
    if (client !== undefined) sections.push(section('Client', client))
  }
  if (variables.flag('ZOO_ENABLE_QUORUM_AUTH')) {
    sections.push(section('QuorumServer', users('ZOO_QUORUM_SERVER', variables, findings)))
    const learner = login('ZOO_QUORUM_LEARNER', variables)
    if (learner === undefined) {
      findings.problem(
        'ZOO_ENABLE_QUORUM_AUTH: expected ZOO_QUORUM_LEARNER_USER and ZOO_QUORUM_LEARNER_PASSWORD',
      )
    } else sections.push(section('QuorumLearner', learner))
  }
  return sections.join('')
}

function users(
  prefix: string,
  variables: BitnamiVariables,
  findings: ConfigFindings,
): readonly Option[] {
  const names = variables.list(`${prefix}_USERS`)
  const passwords = variables.list(`${prefix}_PASSWORDS`)
  if (names.length === 0 || names.length !== passwords.length) {
    findings.problem(
      `${prefix}_USERS has ${names.length} entries and ${prefix}_PASSWORDS ${passwords.length}: ` +
        'expected at least one user, and one password for each, between commas, semicolons or blanks',
    )
  }
  return names.map((name, i) => [`user_${name}`, passwords[i] ?? ''])
}

function login(prefix: string, variables: BitnamiVariables): readonly Option[] | undefined {
  const username = variables.text(`${prefix}_USER`)
  const password = variables.text(`${prefix}_PASSWORD`)
  return username && password ? Object.entries({ username, password }) : undefined
}

function section(name: string, options: readonly Option[]): string {
  const lines = options.map(([key, value]) => `\n  ${key}="${value.replace(/["\\]/g, '\\$&')}"`)
  return `${name} {\n  ${MODULE} required${lines.join('')};\n};\n`
}
