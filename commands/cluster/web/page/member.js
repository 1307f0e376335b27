// The page of one member.

import { chart } from './chart.js'
import { el } from './dom.js'
import { Feed } from './feed.js'
import { condition, severity, sinceOf } from './members.js'
import { commands, facts, rows } from './parts.js'
import { taskRow } from './tasks.js'
import { bytes, clock, many, trip } from './words.js'

// advice returns the commands that make sense for a member now.
function advice(m) {
  if (m.status === 'left') return []
  if (m.status === 'dead') return m.ephemeral ? [] : [{ command: `hb forget ${m.name}`, effect: 'if the machine is gone for good' }]
  return [
    m.drained ? { command: `hb resume ${m.name}`, effect: 'lets new tasks come to it again' } : { command: `hb drain ${m.name}`, effect: 'keeps new tasks from it' },
    m.pool ? { command: 'hb doctor', effect: 'there tries its connections to the members' } : { command: `hb probe ${m.name}`, effect: 'tries all ways to it' },
  ]
}

// amount is how much there is of what tasks can reserve.
const amount = (thing, n) => (thing.name === 'mem' ? bytes(n) : n)

// meetingSeconds is how long a node that starts may take to meet the other members.
const meetingSeconds = 60

// sinceWords says since when a member has its status. A node knows that only from its own start on,
// unless the log has it.
function sinceWords(m, look) {
  const time = sinceOf(m)
  if (!time) return ''
  const started = look.at - look.value.status.uptime_seconds * 1000
  const isFirstSight = time !== m.down?.since && !m.self && Date.parse(time) - started < meetingSeconds * 1000
  return isFirstSight ? `${clock(time)} or earlier` : clock(time)
}

function stressView(load) {
  if (!load?.stress.some((s) => s !== null)) return null
  return el('figure', {}, chart(load.stress, 1000), el('figcaption', {}, `Stress in the last hour, at most ${Math.max(0, ...load.stress)} of 1000`))
}

export class MemberPage {
  #id
  #front
  #member = null // kept when the cluster forgets it; the feed then says so

  constructor(id, front) {
    this.#id = id
    this.#front = front
    this.feed = new Feed('member-tasks', { values: () => ({ id }), seconds: () => 2 })
  }

  stop() {
    this.feed.stop()
  }

  view() {
    const { look, load } = this.#front
    const current = look.value?.members.find((one) => one.id === this.#id)
    this.#member = current ?? this.#member
    const m = this.#member
    if (!m) return null
    const tasks = this.feed.value
    const content = [
      stressView(load.value?.members.find((one) => one.id === m.id)),
      facts({
        state: condition(m),
        address: m.address,
        role: m.role,
        pool: m.pool,
        'round trip': trip(m.rtt_seconds),
        tasks: m.tasks.slots === null ? '' : `${m.tasks.running ?? 0} of ${many(m.tasks.slots, 'slot')}`,
        has: m.has?.map((t) => `${amount(t, t.taken)} of ${amount(t, t.amount)} ${t.name}`).join(', '),
        tags: Object.entries(m.tags ?? {}).map(([k, v]) => `${k}=${v}`).join(', '),
        version: m.version,
        [`${m.status} since`]: sinceWords(m, look),
        ID: m.id,
      }),
      el('section', {}, el('h3', {}, 'Its newest tasks'), rows((tasks ?? []).map(taskRow)), tasks?.length === 0 && el('p', { class: 'none' }, 'None is here.')),
      current && commands(advice(m)),
    ]
    return { title: m.name, status: m.status, mood: m.status === 'alive' ? '' : severity(m), content }
  }
}
