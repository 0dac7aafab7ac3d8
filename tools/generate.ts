/** Rewrites every generated file that is outdated: `npm run generate`. */
import { isAbsolute, relative } from 'node:path'
import { summaryPages } from '../test/bench/summary.ts'
import { installHelm } from '../test/interop/peers/helm.ts'
import { chartFiles } from './generators/gen-charts.ts'
import { CLIENT_API_PATH, renderClientApi } from './generators/gen-client-api.ts'
import { COMMANDS_PATH, renderCommands } from './generators/gen-commands.ts'
import { generatedFiles, inRepository, staleFiles, writeFiles } from './generators/gen-crd.ts'
import { CONFIGURATION_PATH, renderConfiguration } from './generators/gen-docs.ts'
import { installFiles, staleInstallFiles } from './generators/gen-install.ts'
import { monitoringFiles } from './monitoring/rules.ts'

function update(generated: Iterable<readonly [path: string, text: string]>): void {
  const root = inRepository('')
  const files = new Map(
    [...generated].map(([path, text]) => [isAbsolute(path) ? relative(root, path) : path, text]),
  )
  const stale = staleFiles(files)
  writeFiles(new Map([...files].filter(([path]) => stale.includes(path))))
  for (const path of stale) process.stdout.write(`wrote ${path}\n`)
}

update(generatedFiles())
update(monitoringFiles())
update(chartFiles())
update([[CONFIGURATION_PATH, renderConfiguration()]])
update([[COMMANDS_PATH, renderCommands()]])
update([[CLIENT_API_PATH, renderClientApi()]])
update(summaryPages())
// This step comes after the chart's files were written, because Helm renders them. Helm is needed
// only if the chart has changed.
if (staleInstallFiles().length > 0)
  update(installFiles(process.env['HELM'] ?? (await installHelm())))
