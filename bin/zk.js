#!/usr/bin/env node
import { launch } from './launch.js'

await launch('dist/zk/zk.js', 'cli/io/zk.ts')
