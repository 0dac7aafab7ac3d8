import { deepEqual, throws } from 'node:assert/strict'
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { ownPorts } from './own-ports.ts'

const NOBODY = 65534

test('a user who may not read myid finds the client port, unless it depends on the id', t => {
  const folder = mkdtempSync(join(tmpdir(), 'own-ports-'))
  const data = join(folder, 'data')
  chmodSync(folder, 0o755)
  mkdirSync(data, { mode: 0 })
  t.after(() => {
    chmodSync(data, 0o700)
    rmSync(folder, { recursive: true })
  })
  const write = (name: string, text: string) => {
    writeFileSync(join(folder, name), text)
    chmodSync(join(folder, name), 0o644)
    return join(folder, name)
  }
  const portsWith = (lines: string) => {
    const path = write('zoo.cfg', `dataDir=${data}\ninitLimit=5\nsyncLimit=2\n${lines}`)
    const isRoot = process.geteuid?.() === 0
    if (isRoot) process.seteuid?.(NOBODY)
    try {
      const { plain, secure } = ownPorts([path], new Map())
      return [plain?.host, plain?.port, secure?.port]
    } finally {
      if (isRoot) process.seteuid?.(0)
    }
  }
  const servers = (second: number) => `server.1=a:1:2;2182\nserver.2=b:1:2;${second}`
  deepEqual(portsWith('clientPort=2181\nclientPortAddress=[::1]'), ['::1', 2181, undefined])
  deepEqual(portsWith('secureClientPort=2281'), [undefined, undefined, 2281])
  deepEqual(portsWith(servers(2182)), ['0.0.0.0', 2182, undefined])
  const dynamic = write('zoo.cfg.dynamic', servers(2182))
  deepEqual(portsWith(`dynamicConfigFile=${dynamic}`), ['0.0.0.0', 2182, undefined])
  throws(() => portsWith(servers(2183)), /EACCES/)
})
