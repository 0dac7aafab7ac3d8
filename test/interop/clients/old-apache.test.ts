/** Our client against the releases of Apache that are still in use. */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { Cache, connect } from '../../../client/io/index.ts'
import { PORTABLE_SCENES, SCENES_OF_3_5 } from '../../../client/io/testing/portable-scenes.ts'
import { playScenes } from '../../../client/io/testing/scenes.ts'
import { type Server, startServer } from '../harness/server.ts'
import { OLD_VERSIONS, oldApachePeer } from '../peers/apache.ts'

/** Runs a Java command with `$0` as the last `-cp`, before its main class and its argument. */
const WITH_CLASS_PATH = 'exec "${@:1:$#-2}" -cp "$0" "${@: -2}"'

for (const version of OLD_VERSIONS) {
  void describe(`apache ${version}: our client`, () => {
    let server: Server | undefined
    before(async () => {
      const { classPath } = await oldApachePeer(version)
      server = await startServer('apache', { prefix: ['bash', '-c', WITH_CLASS_PATH, classPath] })
      assert.ok(server.log.includes(`zookeeper.version=${version}`))
    })
    after(async () => server?.stop())
    const addresses = (): string => server?.connectString ?? ''
    const hasPersistentWatches = !version.startsWith('3.5.')
    const scenes = hasPersistentWatches ? PORTABLE_SCENES : SCENES_OF_3_5
    playScenes((name, play) => void test(name, play), addresses, scenes)
    if (hasPersistentWatches) return
    void test('a cache is refused, and the session goes on', async () => {
      await using zk = await connect(addresses())
      await assert.rejects(Cache.open(zk, '/'), { code: 'unimplemented' })
      await zk.sync()
    })
  })
}
