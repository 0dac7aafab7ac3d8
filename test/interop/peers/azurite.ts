/** Azurite, Microsoft's emulator of Azure Storage. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { installOnce } from './cache.ts'
import { run } from './command.ts'

const VERSION = '3.37.0'

/** The script of its blob service, which is installed on first use. */
export async function azuriteEntry(): Promise<string> {
  const folder = await installOnce(`azurite-${VERSION}`, async staging => {
    await writeFile(join(staging, 'package.json'), '{"private":true}\n')
    const install = ['install', '--silent', '--ignore-scripts', `azurite@${VERSION}`]
    await run('npm', install, { cwd: staging })
  })
  return join(folder, 'node_modules', 'azurite', 'dist', 'src', 'blob', 'main.js')
}
