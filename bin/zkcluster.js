#!/usr/bin/env node
import { launch } from './launch.js'

if (process.argv.length === 2) process.argv.push('--laptop')
await launch('dist/bin/zkcluster.js', 'node/main.ts')
