// Implements the commands of the golden scripts in fixtures/raft on in-memory Raft members.
//
// Messages wait in a single queue, in the order in which they were sent, until a script delivers or
// drops them. Ticks, `Ready` handling and delivery happen only on command.
import assert from 'node:assert/strict'
import {
  ConfChangeType,
  ConfState,
  type Message,
  MessageType,
} from '../../../src/protocol/etcd/gen/raft.js'
import {
  describeConfState,
  describeEntry,
  describeId,
  describeMessage,
} from '../../../src/server/raft/describe.js'
import type { Command } from './datadriven.js'
import { describeProgress, describeReady } from './describe.js'
import { Member, type MemberSettings } from './member.js'

/** If stabilizing takes more rounds than this, the members are assumed never to become idle. */
const roundsMax = 100

export class ScriptCluster {
  readonly #members = new Map<bigint, Member>()
  #queue: Message[] = []
  #output: string[] = []
  #isQuiet = false

  run(command: Command): string[] {
    this.#output = []
    const handler = this.#commands[command.name]
    assert(handler, `line ${command.line}: no command ${command.name}`)
    const isQuiet = this.#isQuiet
    handler(command)
    return isQuiet && this.#isQuiet ? [] : this.#output
  }

  readonly #commands: Readonly<Record<string, (command: Command) => void>> = {
    'add-nodes': (command) => this.#addNodes(command),
    quiet: () => {
      this.#isQuiet = true
    },
    loud: () => {
      this.#isQuiet = false
      this.#output = []
    },
    campaign: ({ args }) => this.#member(args).node.campaign(),
    tick: ({ args }) => {
      for (let left = Number(args[1] ?? 1); left > 0; left--) this.#member(args).node.tick()
    },
    propose: ({ args }) => {
      for (const data of args.slice(1)) {
        const isAccepted = this.#member(args).node.propose(Buffer.from(data))
        if (!isAccepted) this.#output.push('dropped')
      }
    },
    change: (command) => this.#change(command),
    read: ({ args }) => this.#member(args).node.readIndex(Buffer.from(args[1] ?? '')),
    transfer: ({ args }) => this.#member(args).node.transferLeader(parseId(args[1])),
    unreachable: ({ args }) => this.#member(args).node.reportUnreachable(parseId(args[1])),
    'report-snapshot': ({ args }) =>
      this.#member(args).node.reportSnapshot(parseId(args[1]), args[2] === 'ok'),
    compact: ({ args }) => this.#member(args).compact(Number(args[1])),
    restart: ({ args }) => {
      this.#member(args).restart()
      this.#printState(this.#member(args))
    },
    ready: ({ args }) => this.#ready(this.#member(args), ''),
    deliver: ({ args }) => this.#deliver(this.#member(args), ''),
    drop: (command) => this.#drop(command),
    send: (command) => this.#queue.push(parseMessage(command)),
    stabilize: ({ args }) => this.#stabilize(args.map(parseId)),
    status: ({ args }) => this.#status(this.#member(args)),
    state: ({ args }) => {
      for (const id of args.length > 0 ? args.map(parseId) : this.#members.keys()) {
        this.#printState(this.#memberOf(id))
      }
    },
    log: ({ args }) => {
      const { storage } = this.#member(args)
      this.#output.push(`${storage.firstIndex() - 1} entries compacted`)
      const [lo, hi] = [storage.firstIndex(), storage.lastIndex() + 1]
      for (const entry of storage.entries(lo, hi, 1e9)) this.#output.push(describeEntry(entry))
    },
    applied: ({ args }) => this.#output.push(...this.#member(args).applied),
  }

  #addNodes({ args, values }: Command): void {
    const number = (key: string): number | undefined => {
      const value = values.get(key)?.[0]
      return value === undefined ? undefined : Number(value)
    }
    const voters = (values.get('voters') ?? []).map(parseId)
    const learners = (values.get('learners') ?? []).map(parseId)
    const confState = ConfState.fromPartial({ voters, learners })
    const settings: MemberSettings = {
      electionTicks: number('election') ?? 3,
      messageBytesMax: number('bytes') ?? 1 << 20,
      inflightMax: number('inflight') ?? 256,
      inflightBytesMax: number('inflight-bytes') ?? 1 << 30,
      checkQuorum: args.includes('check-quorum'),
      preVote: args.includes('pre-vote'),
      trace: (line) => this.#output.push(`  ${line}`),
    }
    for (let left = Number(args[0]); left > 0; left--) {
      const id = BigInt(this.#members.size + 1)
      const member = new Member(id, { confState, index: number('index') ?? 0 }, settings)
      this.#members.set(id, member)
    }
  }

  #change({ args, values }: Command): void {
    const types: Readonly<Record<string, ConfChangeType>> = {
      add: ConfChangeType.ConfChangeAddNode,
      'add-learner': ConfChangeType.ConfChangeAddLearnerNode,
      remove: ConfChangeType.ConfChangeRemoveNode,
      update: ConfChangeType.ConfChangeUpdateNode,
    }
    const type = types[args[1] ?? '']
    assert(type !== undefined, `no change ${args[1]}`)
    const id = BigInt(values.get('id')?.[0] ?? 0)
    const change = { id, type, node_id: BigInt(`0x${args[2]}`) }
    if (!this.#member(args).node.proposeConfChange(change)) this.#output.push('dropped')
  }

  #stabilize(ids: bigint[]): void {
    const members =
      ids.length > 0 ? ids.map((id) => this.#memberOf(id)) : [...this.#members.values()]
    for (let round = 0; round < roundsMax; round++) {
      let isBusy = false
      for (const member of members) {
        if (!member.node.hasReady()) continue
        isBusy = true
        this.#output.push(`> ${describeId(member.id)} is ready`)
        this.#ready(member, '  ')
      }
      for (const member of members) {
        if (!this.#queue.some(({ to }) => to === member.id)) continue
        isBusy = true
        this.#output.push(`> ${describeId(member.id)} receives`)
        this.#deliver(member, '  ')
      }
      if (!isBusy) return
    }
    this.#output.push(`no rest after ${roundsMax} rounds`)
  }

  #ready(member: Member, indent: string): void {
    if (!member.node.hasReady()) {
      this.#output.push(`${indent}nothing to do`)
      return
    }
    const ready = member.node.ready()
    member.save(ready)
    // As in the server, a snapshot is taken from the applied state when it is sent, so that its
    // membership includes the recipient.
    const messages = ready.messages.map((message) =>
      message.type === MessageType.MsgSnap ? { ...message, snapshot: member.snapshot() } : message,
    )
    this.#queue.push(...messages)
    this.#output.push(...describeReady({ ...ready, messages }).map((line) => indent + line))
    member.apply(ready)
  }

  #deliver(member: Member, indent: string): void {
    const arriving = this.#queue.filter(({ to }) => to === member.id)
    this.#queue = this.#queue.filter(({ to }) => to !== member.id)
    for (const message of arriving) {
      this.#output.push(indent + describeMessage(message))
      member.node.step(message)
    }
  }

  #drop({ args, values }: Command): void {
    const from = values.get('from')?.map(parseId)
    const to = (values.get('to') ?? args).map(parseId)
    const matches = (message: Message): boolean =>
      (from === undefined || from.includes(message.from)) &&
      (to.length === 0 || to.includes(message.to))
    for (const message of this.#queue.filter(matches)) {
      this.#output.push(`lost ${describeMessage(message)}`)
    }
    this.#queue = this.#queue.filter((message) => !matches(message))
  }

  #status(member: Member): void {
    for (const [id, view] of member.node.status().progress) {
      this.#output.push(`${describeId(id)}: ${describeProgress(view)}`)
    }
  }

  #printState(member: Member): void {
    const { term, vote, role, leader, commit, applied, leadTransferee } = member.node.status()
    const transfer = leadTransferee === 0n ? '' : ` hands-over-to=${describeId(leadTransferee)}`
    this.#output.push(
      [
        `${describeId(member.id)}: ${role} term=${term} vote=${describeId(vote)}`,
        `leader=${describeId(leader)} commit=${commit} applied=${applied}`,
        describeConfState(member.confState) + transfer,
      ].join(' '),
    )
  }

  #member(args: readonly string[]): Member {
    return this.#memberOf(parseId(args[0]))
  }

  #memberOf(id: bigint): Member {
    const member = this.#members.get(id)
    assert(member, `no member ${id}`)
    return member
  }
}

const parseId = (token: string | undefined): bigint => BigInt(`0x${token}`)

/**
 * Parses a command such as `send 2->1 MsgAppResp term=1 index=3 hint=2 reject` into a message, as
 * another implementation might send it.
 */
function parseMessage({ args, values }: Command): Message {
  const [route = '', name = '', ...flags] = args
  const [from, to] = route.split('->').map(parseId)
  const type = Object.entries(MessageType).find(([key]) => key === name)?.[1]
  assert(from !== undefined && to !== undefined && type !== undefined, `send ${args.join(' ')}`)
  const number = (key: string): number => Number(values.get(key)?.[0] ?? 0)
  const data = values
    .get('data')
    ?.map((text) => ({ Type: 0, Term: 0, Index: 0, Data: Buffer.from(text) }))
  const context = values.get('context')?.[0]
  return {
    type,
    to,
    from,
    term: number('term'),
    logTerm: number('log-term'),
    index: number('index'),
    entries: (data as Message['entries'] | undefined) ?? [],
    commit: number('commit'),
    reject: flags.includes('reject'),
    rejectHint: number('hint'),
    snapshot: parseSnapshot(values),
    context: context === undefined ? undefined : Buffer.from(context),
  }
}

function parseSnapshot(values: Command['values']): Message['snapshot'] {
  const [term, index] = (values.get('snapshot') ?? []).map(Number)
  if (term === undefined || index === undefined) return undefined
  const voters = (values.get('voters') ?? []).map(parseId)
  const conf_state = ConfState.fromPartial({ voters })
  return { data: Buffer.from('[]'), metadata: { conf_state, index, term } }
}
