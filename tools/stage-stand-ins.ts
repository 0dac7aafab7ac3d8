/** The scripts and links that the Dockerfile's targets as-bitnami and as-official add. */
import { mkdirSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { stageScript } from './stage-script.ts'

const BITNAMI_SCRIPTS = '/opt/bitnami/scripts/zookeeper'

export function stageStandIns(out: string): void {
  const [bitnami, official] = [join(out, 'as-bitnami'), join(out, 'as-official')]
  for (const folder of [bitnami, official]) rmSync(folder, { recursive: true, force: true })
  copyScript('official-entrypoint.sh', join(official, 'docker-entrypoint.sh'))
  for (const name of ['entrypoint.sh', 'setup.sh', 'run.sh', 'healthcheck.sh']) {
    copyScript(`bitnami-${name}`, join(bitnami, BITNAMI_SCRIPTS, name))
  }
  for (const name of ['entrypoint.sh', 'run.sh']) {
    symlinkSync(`${BITNAMI_SCRIPTS}/${name}`, join(bitnami, name))
  }
  copyScript('bitnami-keytool.sh', join(bitnami, 'usr/local/bin/keytool'))
  mkdirSync(join(bitnami, 'opt/bitnami/zookeeper'))
  symlinkSync('/app/bin', join(bitnami, 'opt/bitnami/zookeeper/bin'))
}

function copyScript(name: string, to: string): void {
  stageScript(join(import.meta.dirname, 'stand-ins', name), to)
}
