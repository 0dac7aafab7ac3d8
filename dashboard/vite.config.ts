/**
 * The configuration for `vite build dashboard`, which builds the dashboard page into
 * dist/dashboard/.
 */
import { relative, resolve } from 'node:path'
import { defineConfig, type UserConfig } from 'vite'
import { noticesOf } from '../tools/notices.ts'

const ROOT = resolve(import.meta.dirname, '..')

const config: UserConfig = defineConfig({
  root: import.meta.dirname,
  // Use relative URLs, because a proxy may serve the page at a path other than /dashboard/.
  base: './',
  build: {
    outDir: resolve(ROOT, 'dist', 'dashboard'),
    emptyOutDir: true,
    target: 'es2022',
    // The Content-Security-Policy allows neither inline scripts nor data: URLs.
    assetsInlineLimit: 0,
    modulePreload: false,
  },
  plugins: [
    {
      name: 'notices',
      generateBundle() {
        const inputs = [...this.getModuleIds()].map(id => relative(ROOT, id))
        this.emitFile({ type: 'asset', fileName: 'NOTICES.txt', source: noticesOf(ROOT, inputs) })
      },
    },
  ],
})

export default config
