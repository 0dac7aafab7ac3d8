/** The charts and install.yaml, with the names of the images that belong to them. */
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseDocument } from 'yaml'
import { RUNBOOK } from '../monitoring/rules.ts'
import type { Images, Target } from './images.ts'
import { Failure, ROOT, run } from './programs.ts'

export const CHARTS = ['zk-operator', 'zk-cluster'] as const
type Chart = (typeof CHARTS)[number]

export function installYaml(nameOf: (target: Target) => string): string {
  return readFileSync(join(ROOT, 'manifests', 'install.yaml'), 'utf8').replaceAll(
    /"zkcluster-(node|operator):[^"]+"/g,
    (_, target: Target) => `"${nameOf(target)}"`,
  )
}

/** Writes the chart's archive into `out`. With a registry, its defaults name the images there. */
export function packageChart(chart: Chart, images: Images, runbook: string, out: string): void {
  const copy = join(out, chart)
  cpSync(join(ROOT, 'charts', chart), copy, { recursive: true })
  for (const name of ['LICENSE', 'NOTICE']) cpSync(join(ROOT, name), join(copy, name))
  const path = join(copy, 'values.yaml')
  const values = parseDocument(readFileSync(path, 'utf8'))
  values.setIn(['metrics', 'prometheusRule', 'runbookUrl'], runbook)
  if (images.registry !== undefined) {
    if (chart === 'zk-cluster') values.setIn(['test', 'image'], images.nameOf('node'))
    else {
      values.setIn(['image', 'repository'], images.repositoryOf('operator'))
      values.setIn(['nodeImage', 'repository'], images.repositoryOf('node'))
    }
  }
  writeFileSync(path, values.toString({ lineWidth: 0 }))
  run(['helm', 'package', copy, '--destination', out])
  rmSync(copy, { recursive: true })
}

/** The address of the alerts' runbook, if docs/ is published at `docsUrl`. */
export function runbookOf(docsUrl: string | undefined): string {
  if (docsUrl === undefined) return RUNBOOK
  if (!/^https?:\/\/[\w.:/@%~+-]+$/.test(docsUrl)) {
    throw new Failure(`--docs-url ${docsUrl}: expected an http or https URL without a query`)
  }
  return RUNBOOK.replace('docs', docsUrl.replace(/\/+$/, ''))
}

/** The alerts and the Grafana dashboard, for users without Helm. */
export function writeMonitoring(runbook: string, out: string): void {
  for (const name of ['rules.yaml', 'prometheus-rule.yaml', 'grafana-dashboard.json']) {
    const text = readFileSync(join(ROOT, 'manifests', 'monitoring', name), 'utf8')
    writeFileSync(join(out, name), text.replaceAll(RUNBOOK, runbook))
  }
}
