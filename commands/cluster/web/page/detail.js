// One member, task or schedule, in front of the page.

import { ask } from './ask.js'
import { chart, draw } from './chart.js'
import { el, plain } from './dom.js'
import { condition } from './members.js'
import { commands, facts, head } from './parts.js'
import { showSchedule } from './schedule.js'
import { showTask } from './task.js'
import { showTasks } from './tasks.js'
import { bytes, clock, many, trip } from './words.js'

// memberAdvice returns the commands that make sense for a member now.
function memberAdvice(m) {
  if (m.status === 'left') return []
  if (m.status === 'dead') return m.ephemeral ? [] : [{ command: `hb forget ${m.name}`, effect: 'if the machine is gone for good' }]
  return [
    m.drained ? { command: `hb resume ${m.name}`, effect: 'lets new tasks come to it again' } : { command: `hb drain ${m.name}`, effect: 'keeps new tasks from it' },
    m.pool ? { command: 'hb doctor', effect: 'there tries its connections to the members' } : { command: `hb probe ${m.name}`, effect: 'tries all ways to it' },
  ]
}

// amount is how much there is of what tasks can reserve.
const amount = (thing, n) => (thing.name === 'mem' ? bytes(n) : n)

async function showMember(dialog, id, signal, seen) {
  const m = (seen.look ?? await ask('look')).members.find((one) => one.id === id)
  if (!m) throw new Error('There is no such member any more.')
  const load = seen.load.members.find((one) => one.id === id), graph = chart()
  if (load) draw(graph, load.stress, 1000)
  const tasks = el('section', {}, el('h3', {}, 'Its newest tasks'), el('ul', { class: 'rows' }), el('p', { class: 'none', hidden: true }))
  dialog.replaceChildren(
    head(m.name, m.status, { alive: '', left: '' }[m.status] ?? 'bad'),
    load?.stress.some((s) => s !== null) ? el('figure', {}, graph, el('figcaption', {}, `Stress in the last hour, at most ${Math.max(0, ...load.stress)} of 1000`)) : '',
    facts({
      state: condition(m), address: m.address, role: m.role, pool: m.pool, 'round trip': trip(m.rtt_seconds), tasks: m.tasks.slots === null ? '' : `${m.tasks.running ?? 0} of ${many(m.tasks.slots, 'slot')}`,
      has: m.has?.map((t) => `${amount(t, t.taken)} of ${amount(t, t.amount)} ${t.name}`).join(', '), tags: Object.entries(m.tags ?? {}).map(([k, v]) => `${k}=${v}`).join(', '),
      version: m.version, [`${m.status} since`]: m.since && clock(m.since), ID: m.id,
    }),
    tasks,
    commands(memberAdvice(m)),
  )
  const list = await ask('tasks', { node: m.id, limit: 20 })
  if (!signal.aborted) showTasks(tasks, list, 'here')
}

// openDetail shows what the address names behind its #, and follows it until that changes.
export function openDetail(dialog, seen) {
  let current = new AbortController()
  const route = () => {
    current.abort()
    current = new AbortController()
    const [, kind, id] = location.hash.match(/^#(task|member|schedule)=([\w.-]+)$/) ?? []
    if (!kind) {
      if (dialog.open) dialog.close()
      return
    }
    dialog.replaceChildren(head(' ', '', ''))
    if (!dialog.open) dialog.showModal()
    dialog.scrollTop = 0
    const { signal } = current
    const show = { task: showTask, member: showMember, schedule: showSchedule }[kind]
    show(dialog, id, signal, seen).catch((error) => signal.aborted || dialog.replaceChildren(head(plain(error.message), '', ''), el('p', {}, error.hint ?? '')))
  }
  dialog.addEventListener('close', () => {
    current.abort()
    if (/^#\w+=/.test(location.hash)) history.replaceState(null, '', location.pathname + location.search)
  })
  dialog.addEventListener('click', (event) => event.target === dialog && dialog.close()) // beside it
  addEventListener('hashchange', route)
  route()
}
