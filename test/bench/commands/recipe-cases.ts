/** The cases for each recipe of the client library, with Curator as the peer. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { run } from '../../interop/peers/command.ts'
import { curatorClassPath, needJavaCompiler } from '../../interop/peers/curator.ts'
import { type Case, measure } from './measure.ts'
import { type Scene, TOP } from './scene.ts'

const RECIPES =
  'Cache Lock ReadWriteLock Semaphore Counter Election Barrier DoubleBarrier Queue Ephemeral Group'
/** A recipe is used once for this many znodes of the scene. */
const ZNODES_PER_USE = 100

/** Returns the arguments that both programs take. A cache loads the tree. */
async function prepare(recipe: string, scene: Scene, server: string): Promise<readonly string[]> {
  await scene.remove('/recipe')
  const count = String(Math.ceil(scene.size / ZNODES_PER_USE))
  return [recipe, server, recipe === 'Cache' ? TOP : '/recipe', count]
}

/** Compiles the peer beforehand, because the compiler would take more time than the work. */
async function compiledCuratorLoad({ folder }: Scene): Promise<string> {
  const classPath = await curatorClassPath()
  if (!existsSync(join(folder, 'CuratorLoad.class'))) {
    await needJavaCompiler()
    const source = join(import.meta.dirname, 'CuratorLoad.java')
    await run('javac', ['-cp', classPath, '-d', folder, source])
  }
  return `${classPath}:${folder}`
}

export const RECIPE_CASES: readonly Case[] = RECIPES.split(' ').map(recipe => ({
  name: recipe,
  varies: recipe === 'Cache' ? 'tree' : 'size',
  usesLink: true,
  run: async (scene, { programs, isFar }) => {
    const args = await prepare(recipe, scene, isFar ? scene.link.address : scene.address)
    const load = [
      join(import.meta.dirname, 'recipe-load.ts'),
      join(programs, '..', 'client', 'index.js'),
    ]
    return await measure(scene, [process.execPath, ...load, ...args])
  },
  peer: {
    name: 'Curator',
    run: async scene => {
      const java = ['java', '-Djute.maxbuffer=100000000', '-cp', await compiledCuratorLoad(scene)]
      return await measure(scene, [
        ...java,
        'CuratorLoad',
        ...(await prepare(recipe, scene, scene.address)),
      ])
    },
  },
}))
