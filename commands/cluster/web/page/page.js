// The page of hb web: it asks again and again, and shows what has changed.

import { again, ask, enter } from './ask.js'
import { chart, draw } from './chart.js'
import { openDetail } from './detail.js'
import { el, linked, plain, rows, say, set } from './dom.js'
import { byJob, showLists, showLocks, showPools, showSchedules } from './jobs.js'
import { most, showMembers } from './members.js'
import { showMesh } from './mesh.js'
import { choices, showTasks, showWrong } from './tasks.js'
import { fittingRange, ranges, showTimeline } from './timeline.js'
import { clock, many } from './words.js'

const id = (name) => document.getElementById(name)

// seen is what the page knows.
const seen = { look: null, load: { times: [], queued: [], members: [] }, work: { schedules: [], locks: [] }, story: { events: [] }, tasks: [], lists: [], fault: null, at: null }

// What the user has chosen is in the address, so that a link shows the same view.
const chosen = new URLSearchParams(location.search)
let choice = Object.hasOwn(choices, chosen.get('tasks')) ? chosen.get('tasks') : 'by job', limit = 50
let range = Object.hasOwn(ranges, chosen.get('range')) ? chosen.get('range') : null // of the timeline
let find = chosen.get('find') ?? ''

function remember() {
  const query = String(new URLSearchParams(Object.entries({ find, tasks: choice === 'by job' ? '' : choice, range }).filter(([, value]) => value)))
  history.replaceState(null, '', `${location.pathname}${query && `?${query}`}${location.hash}`)
}

// matching returns the items whose name contains the text of the filter box.
const matching = (items, name = (item) => item.name) => items.filter((item) => name(item).toLowerCase().includes(find.toLowerCase()))

// perJob is how many more tasks are asked for when they are grouped.
const perJob = 8

// trouble is all that is wrong: first that nothing is known, then what the node says.
function trouble() {
  const found = seen.look?.wrong ?? []
  if (!seen.fault) return found
  const old = seen.at ? `What follows is from ${clock(seen.at)}.` : ''
  return [{ id: 'fault', severity: 'bad', what: seen.fault.message, why: old, remedy: seen.fault.hint ? [seen.fault.hint] : [] }, ...found]
}

// sum adds up a figure of all members, minute by minute.
const sum = (what) => seen.load.times.map((_, i) => seen.load.members.reduce((all, m) => all + (m[what][i] ?? 0), 0))
const highest = () => seen.load.times.map((_, i) => {
  const known = seen.load.members.map((m) => m.stress[i]).filter((v) => v !== null)
  return known.length ? Math.max(...known) : null
})

// figures are the cluster in four numbers, each with its last hour.
function figures({ status, members, spare }) {
  const living = members.filter((m) => m.status === 'alive' || m.status === 'suspect')
  const busiest = living.reduce((most, m) => ((m.stress ?? -1) > (most?.stress ?? -1) ? m : most), null)
  const slots = living.reduce((all, m) => all + (m.tasks.slots ?? 0), 0), running = living.reduce((all, m) => all + (m.tasks.running ?? 0), 0)
  return [
    { name: 'members alive', value: status.members_alive, of: ` of ${status.members}`, more: `${status.leader.name ? `leader ${status.leader.name}` : 'no leader'}, ${spare < 0 ? 'too few voters are up' : spare ? `survives the failure of ${many(spare, 'voter')}` : 'cannot survive the failure of a voter'}` },
    { name: 'highest stress', value: busiest?.stress ?? '–', of: ' of 1000', more: busiest ? `on ${busiest.name}` : '', history: highest(), most: 1000 },
    { name: 'tasks running', value: running, of: ` of ${many(slots, 'slot')}`, history: sum('running'), most: slots },
    { name: 'tasks waiting', value: status.tasks.queued, of: status.tasks.held ? `, ${status.tasks.held} held` : '', history: seen.load.queued, most: 0 },
  ]
}

function figure() {
  const parts = { value: el('b'), of: el('span'), name: el('p', { class: 'name' }), more: el('p', { class: 'more' }), chart: chart() }
  const all = el('div', {}, parts.name, el('p', { class: 'value' }, parts.value, parts.of), parts.more, parts.chart)
  return [all, (f) => {
    say(parts.value, f.value)
    say(parts.of, f.of)
    say(parts.name, f.name)
    say(parts.more, f.more ?? '')
    set(all, 'class', f.history ? 'figure' : 'figure words')
    if (f.history) draw(parts.chart, f.history, Math.max(1, f.most, ...f.history))
  }]
}

function eventRow() {
  const parts = { time: el('time'), kind: el('span'), subject: el('bdi'), detail: el('span', { class: 'detail' }) }
  return [el('li', {}, parts.time, parts.kind, parts.subject, parts.detail), (e) => {
    say(parts.time, clock(e.time))
    say(parts.kind, e.kind)
    set(parts.kind, 'class', e.alarming ? 'kind bad' : 'kind')
    say(parts.subject, e.subject)
    if (!parts.detail.hasChildNodes()) parts.detail.append(...linked(e.detail)) // an event does not change
  }]
}

// whole offers the rest of a list that shows only so many at first.
function whole(button, length, first, what) {
  say(button, `all ${many(length, what)}`)
  set(button, 'hidden', length <= first || !button.parentNode.querySelector('.few'))
}

let due = false

// show brings the page up to date, once for all answers that come together.
function show() {
  if (!due) setTimeout(showNow)
  due = true
}

function showNow() {
  due = false
  const found = trouble()
  const wrong = found.filter((f) => f.severity !== 'note'), count = (seen.look?.count ?? 0) + (seen.fault ? 1 : 0)
  const state = seen.fault ? (seen.fault.status === 403 ? 'closed' : 'no answer') : wrong.length ? `${many(count, 'thing')} to look at` : 'all is well'
  say(id('state'), state)
  set(id('state'), 'class', wrong.some((f) => f.severity === 'bad') ? 'bad' : wrong.length ? 'warn' : 'well')
  showWrong(id('wrong'), found)
  set(id('all'), 'hidden', false)
  set(id('figures'), 'hidden', !seen.look)
  set(id('parts'), 'hidden', !seen.look)
  set(id('nav'), 'hidden', !seen.look)
  if (!seen.look) return
  const { status } = seen.look, name = status.cluster.name ?? status.name
  const members = matching(seen.look.members, (m) => `${m.name} ${m.pool ?? ''}`), events = matching(seen.story.events, (e) => e.subject)
  const schedules = matching(seen.work.schedules), locks = matching(seen.work.locks)
  say(id('cluster'), name)
  say(id('seen'), `as ${status.name} sees it, ${clock(seen.at)}`)
  document.title = `${wrong.length ? `(${count}) ` : ''}${plain(name)} – hb`
  rows(id('figures'), figures(seen.look), (f) => f.name, figure)
  showMembers(id('members'), members, seen.load, !id('members').querySelector('.few'))
  const tasks = choice === 'by job' ? byJob(seen.tasks) : seen.tasks
  showTasks(id('tasks'), tasks, find ? `named like ${find}` : choice)
  set(id('more-tasks'), 'hidden', id('tasks').querySelector('.few') ? tasks.length <= 6 : seen.tasks.length < limit)
  showSchedules(id('schedules'), schedules)
  set(id('schedules').querySelector('.none'), 'hidden', seen.work.schedules.length > 0)
  showLists(id('lists'), matching(seen.lists, (t) => `${t.job} ${t.command}`))
  showPools(id('pools'), matching(status.pools ?? []))
  const stale = Boolean(seen.fault || status.plight || !status.leader.name)
  for (const note of document.querySelectorAll('.stale')) set(note, 'hidden', !stale)
  showLocks(id('locks'), locks, stale)
  rows(id('events').querySelector('ul'), events, (e) => e.cursor + e.subject, eventRow)
  whole(id('all-schedules'), schedules.length, 8, 'schedule')
  whole(id('all-locks'), locks.length, 4, 'lock')
  whole(id('all-members'), members.length, 12, 'member')
  set(id('all-members'), 'class', members.length > most ? 'more many' : 'more')
  whole(id('all-events'), events.length, 18, 'event')
}

// keeping has an answer kept, and shown; without one the page says why.
const keeping = (job) => async () => {
  try {
    await job()
    seen.fault = null
  } catch (error) {
    seen.fault = error
  }
  show()
}

// Without the load of the last hour, which an older node does not keep, there are no charts.
const optional = (job) => async () => {
  try {
    await job()
    show()
  } catch {
    // look says what is wrong with the node
  }
}

let states = '', later = 0

// whenOthers asks who hears whom when a member has come, gone or changed its state; once, if
// many do.
function whenOthers(members) {
  const now = members.map((m) => m.id + m.status).join()
  if (now === states) return
  clearTimeout(later)
  later = setTimeout(probe, states ? 5000 : 500) // at first when the rest is there
  states = now
}

// story asks for the timeline and the events of the last day.
async function story() {
  seen.story = await ask('story')
  drawTimeline()
}

function drawTimeline() {
  if (!seen.story.lanes) return
  const name = range ?? fittingRange(seen.story)
  for (const button of id('timeline').querySelector('.choice').children) set(button, 'aria-pressed', String(button.textContent === name))
  showTimeline(id('lanes'), seen.story, ranges[name])
}

let cursor = '0', retell = () => {}

async function look() {
  seen.look = await ask('look', { since: cursor })
  seen.at = new Date()
  whenOthers(seen.look.members)
  if (seen.look.cursor !== cursor) retell()
  cursor = seen.look.cursor
}

// choose fills a group of buttons of which one is pressed.
function choose(group, names, first, take) {
  names.forEach((name) => group.append(el('button', { type: 'button', 'aria-pressed': String(name === first), on: { click: (event) => {
    for (const other of group.children) set(other, 'aria-pressed', String(other === event.target))
    take(name)
    remember()
  } } }, name)))
}

function chooseTasks(refresh) {
  choose(id('tasks').querySelector('.choice'), Object.keys(choices), choice, (name) => {
    choice = name
    limit = 50
    refresh()
  })
  id('find').value = find
  id('find').addEventListener('input', () => {
    find = id('find').value.trim()
    remember()
    show()
    refresh()
  })
  id('more-tasks').addEventListener('click', () => {
    const list = id('tasks').querySelector('ul')
    if (!list.classList.contains('few')) limit = Math.min(2000, limit * 4)
    list.classList.remove('few')
    refresh()
  })
}

async function probe() {
  const button = id('probe')
  set(button, 'disabled', true)
  try {
    showMesh(id('trips'), await ask('mesh'), seen.look?.members ?? [])
  } catch (error) {
    id('trips').replaceChildren(el('p', { class: 'none' }, error.message))
  }
  set(button, 'disabled', false)
}

async function begin() {
  try {
    await enter()
  } catch (error) {
    seen.fault = error
    return show()
  }
  again(2, keeping(look), true)
  chooseTasks(again(2, optional(async () => { seen.tasks = await ask('tasks', { limit: choice === 'by job' ? limit * perJob : limit, status: choices[choice], find }) })))
  again(2, optional(async () => { seen.lists = await ask('lists') }))
  const jobs = [again(10, optional(async () => { seen.work = await ask('work') })), again(60, optional(story))]
  retell = () => jobs.forEach((now) => now())
  choose(id('timeline').querySelector('.choice'), Object.keys(ranges), range, (name) => {
    range = name
    drawTimeline()
  })
  addEventListener('resize', drawTimeline)
  again(60, optional(async () => { seen.load = await ask('load') }))
  for (const list of ['members', 'events', 'schedules', 'locks']) {
    const button = `all-${list}`
    id(button).addEventListener('click', () => {
      id(list).querySelector('ul').classList.remove('few')
      set(id(button), 'hidden', true)
      show()
    })
  }
  id('probe').addEventListener('click', probe)
  openDetail(id('detail'), seen)
}

begin()
