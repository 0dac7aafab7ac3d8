import { ADDRESSES } from './addresses.ts'
import { COPIES } from './copies.ts'
import { FILES } from './files.ts'
import { JOINING } from './joining.ts'
import { LOSSES } from './losses.ts'
import { REJOINING } from './rejoining.ts'
import type { Scene } from './shared-steps.ts'
import { STARTING } from './starting.ts'
import { SURVIVORS } from './survivors.ts'

export const SCENES: readonly Scene[] = [
  ...STARTING,
  ...REJOINING,
  ...JOINING,
  ...LOSSES,
  ...COPIES,
  ...FILES,
  ...SURVIVORS,
  ...ADDRESSES,
]
