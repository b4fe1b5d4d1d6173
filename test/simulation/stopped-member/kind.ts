// A `Kind` is one state of a stopped member, with the problem that `doctor --from` must report.
import type { Drill } from './drill.js'
import type { Member } from './member.js'

export type Requirement = 'root' | 'mounts' | 'v2' | 'downgrade'

export interface Kind {
  readonly name: string
  /** It is absent for a healthy member. */
  readonly problem?: string
  readonly requires?: Requirement
  /** Brings a member into the state, and returns it. */
  create(drill: Drill): Promise<Member>
  /** Returns why the member does not work. The default starts it, reads its keys and writes one. */
  observe?(drill: Drill, subject: Member): Promise<string | undefined>
  /** Follows the printed remedy. */
  repair?(drill: Drill, subject: Member, remedy: string): Promise<unknown>
}
