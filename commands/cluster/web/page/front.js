// The front page: its feeds, and its sections.

import { choose, chosen, matching } from './chosen.js'
import { el, linked } from './dom.js'
import { Feed } from './feed.js'
import { figuresView } from './figures.js'
import { byJob, byTrouble, listRow, lockRow, poolRow, scheduleRow } from './jobs.js'
import { memberRow, sorted } from './members.js'
import { meshView } from './mesh.js'
import { oldNote, rows } from './parts.js'
import { choices, noTasks, taskRow } from './tasks.js'
import { fittingRange, lanesView, legend, ranges } from './timeline.js'
import { clock, many, since } from './words.js'

// first is how many rows each list shows until it is asked for all.
const first = { events: 18, schedules: 8, locks: 4, tasks: 6, members: 120 }

// narrowMembers is how many members a narrow window shows; page.css hides the others.
const narrowMembers = 12

// perJob is how many more tasks are asked for when they are grouped.
const perJob = 8

const firstTaskLimit = 50
const maxTaskLimit = 2000

// noLoad stands in for the load of the last hour until that has come.
const noLoad = { times: [], queued: [], members: [] }

const links = { events: 'Events', schedules: 'Schedules', tasks: 'Tasks', members: 'Members', mesh: 'Network' }

const title = (id, text) => el('h2', { id: `${id}-title` }, text)

// buttons describes a group of buttons of which one is pressed.
const buttons = (label, names, pressed, take) => el('div', { class: 'choice', role: 'group', 'aria-label': label },
  ...names.map((name) => el('button', { type: 'button', 'aria-pressed': String(name === pressed), onclick: () => take(name) }, name)))

const eventRow = (e) => el('li', { key: `${e.cursor} ${e.subject}` },
  el('time', {}, clock(e.time)),
  el('span', { class: e.alarming ? 'kind bad' : 'kind' }, e.kind),
  el('bdi', {}, e.subject),
  el('span', { class: 'detail' }, ...linked(e.detail)))

export class Front {
  #whole = new Set() // the lists that show all their rows
  #taskLimit = firstTaskLimit
  #cursor = '0' // of the newest event
  #network = null // the members and broken links for which the mesh was measured

  constructor() {
    this.look = new Feed('look', { isMain: true, seconds: () => 2, values: () => ({ since: this.#cursor }), take: (look) => this.#follow(look) })
    this.tasks = new Feed('tasks', { seconds: () => 2, values: () => this.#taskQuery() })
    this.lists = new Feed('lists', { seconds: () => 2 })
    this.work = new Feed('work', { seconds: () => 5 })
    this.story = new Feed('story', { seconds: () => 60 })
    this.load = new Feed('load', { seconds: () => 60 })
    this.mesh = new Feed('mesh', { seconds: () => Infinity })
  }

  #taskQuery() {
    const limit = chosen.tasks === 'by job' ? this.#taskLimit * perJob : this.#taskLimit
    return { limit, status: choices[chosen.tasks], find: chosen.find }
  }

  // follow refreshes the slow feeds when the main feed shows that they have changed.
  #follow({ cursor, members, status }) {
    if (cursor !== this.#cursor) {
      this.work.refresh()
      this.story.refresh()
    }
    this.#cursor = cursor
    const network = `${members.map((m) => m.id + m.status)} ${status.broken_links?.length ?? 0}`
    if (this.#network !== null && network !== this.#network) this.mesh.refresh(5) // once, if many members change
    this.#network = network
  }

  // headerView describes the leader, the age of the page, the filter and the links.
  headerView() {
    const { value, fault, at } = this.look
    if (!value) return []
    const { name, leader } = value.status
    const isPartlyOld = !fault && [this.tasks, this.lists, this.work, this.story, this.load, this.mesh].some((feed) => feed.fault)
    const filter = (event) => {
      choose({ find: event.target.value.trim() })
      this.tasks.refresh()
    }
    return [
      el('p', { id: 'leader' }, leader.name ? `leader ${leader.name}` : 'no leader'),
      el('p', { id: 'seen' }, `as ${name} ${fault ? 'saw' : 'sees'} it, ${clock(at)}`),
      isPartlyOld && el('p', { class: 'warn' }, 'some parts are old'),
      el('nav', { 'aria-label': 'Parts of this page' },
        el('input', { id: 'find', type: 'search', placeholder: 'filter by name', 'aria-label': 'Filter by name', value: chosen.find, oninput: filter }),
        ...Object.entries(links).map(([id, text]) => el('a', { href: `#${id}` }, text))),
    ]
  }

  view() {
    if (!this.look.value) return null
    return el('div', { id: 'parts' },
      this.#figures(), this.#timeline(), this.#events(),
      el('div', { id: 'work' }, this.#schedules(), this.#lists(), this.#pools(), this.#locks(), this.#tasks()),
      this.#members(), this.#mesh())
  }

  // section describes a section that is marked while its feed is old. If the whole page is, the banner says why.
  #section(id, feed, attributes, heading, ...content) {
    const kind = feed.outage ? 'old' : undefined
    return el('section', { id, class: kind, 'aria-labelledby': `${id}-title`, ...attributes }, ...heading, !this.look.fault && oldNote(feed), ...content)
  }

  // shown returns the items that a list has room for.
  #shown(list, items) {
    return this.#whole.has(list) ? items : items.slice(0, first[list])
  }

  // allButton describes the button that shows the rest of a list, and hides it again.
  #allButton(list, count, noun, shown = first[list]) {
    const isWhole = this.#whole.has(list)
    const toggle = () => (isWhole ? this.#whole.delete(list) : this.#whole.add(list))
    const kind = count > first[list] ? 'more many' : 'more'
    return count > shown && el('button', { type: 'button', id: `all-${list}`, class: kind, onclick: toggle }, isWhole ? 'fewer' : `all ${many(count, noun)}`)
  }

  // lacksLeader reports whether the node says now that it has no leader.
  get #lacksLeader() {
    const { status } = this.look.value
    return !this.look.fault && Boolean(status.plight || !status.leader.name)
  }

  #unconfirmed(consequence) {
    return this.#lacksLeader && el('p', { class: 'warn' }, `No leader confirms this list. ${consequence}`)
  }

  #figures() {
    const attributes = { 'aria-labelledby': undefined, 'aria-label': 'The last hour' }
    return this.#section('figures', this.load, attributes, [], ...figuresView(this.look.value, this.load.value ?? noLoad))
  }

  #timeline() {
    const story = this.story.value
    const range = chosen.range ?? (story && fittingRange(story))
    const heading = [title('timeline', 'Timeline'), buttons('How far back', Object.keys(ranges), range, (name) => choose({ range: name }))]
    const age = this.story.fault ? 0 : Math.max(0, since(this.story.at)) // any event since then would have refreshed it
    return this.#section('timeline', this.story, {}, heading, story && lanesView(story.lanes, ranges[range], Date.parse(story.now) + age * 1000), legend)
  }

  #events() {
    const events = matching(this.story.value?.events ?? [], (e) => e.subject)
    return this.#section('events', this.story, {}, [title('events', 'Events')],
      rows(this.#shown('events', events).map(eventRow)),
      this.#allButton('events', events.length, 'event'))
  }

  #schedules() {
    const all = this.work.value?.schedules
    const schedules = byTrouble(matching(all ?? []))
    return this.#section('schedules', this.work, {}, [title('schedules', 'Schedules'), el('p', { class: 'legend' }, 'last runs · next')],
      this.#unconfirmed('Schedules run only where a majority has one.'),
      rows(this.#shown('schedules', schedules).map(scheduleRow)),
      all?.length === 0 && el('p', { class: 'none' }, 'None. ', el('code', {}, 'hb schedule add'), ' makes one.'),
      this.#allButton('schedules', schedules.length, 'schedule'))
  }

  #lists() {
    const lists = matching(this.lists.value ?? [], (t) => `${t.job} ${t.command}`)
    return this.#section('lists', this.lists, { hidden: lists.length === 0 }, [title('lists', 'Running lists')], rows(lists.map(listRow)))
  }

  #pools() {
    const pools = matching(this.look.value.status.pools ?? [])
    return this.#section('pools', this.look, { hidden: pools.length === 0 }, [title('pools', 'Pools')], rows(pools.map(poolRow)))
  }

  #locks() {
    const locks = matching(this.work.value?.locks ?? [])
    return this.#section('locks', this.work, { hidden: locks.length === 0 }, [title('locks', 'Locks')],
      this.#unconfirmed('Without one, holders stop within their lease.'),
      rows(this.#shown('locks', locks).map((l) => lockRow(l, this.#lacksLeader))),
      this.#allButton('locks', locks.length, 'lock'))
  }

  #tasks() {
    const all = this.tasks.value ?? []
    const tasks = chosen.tasks === 'by job' ? byJob(all, this.work.value?.schedules ?? []) : all
    const isWhole = this.#whole.has('tasks')
    const mayHaveMore = all.length >= this.#taskQuery().limit && all.length < maxTaskLimit
    const pick = (name) => {
      choose({ tasks: name })
      this.#taskLimit = firstTaskLimit
      this.tasks.refresh()
    }
    const more = () => {
      if (isWhole) this.#taskLimit *= 4
      this.#whole.add('tasks')
      this.tasks.refresh()
    }
    const hasMore = isWhole ? mayHaveMore : tasks.length > first.tasks
    return this.#section('tasks', this.tasks, {}, [title('tasks', 'Tasks'), buttons('Which tasks', Object.keys(choices), chosen.tasks, pick)],
      this.#unconfirmed('Tasks may have ended since.'),
      rows(this.#shown('tasks', tasks).map(taskRow)),
      this.tasks.value?.length === 0 && noTasks(chosen.tasks, chosen.find),
      hasMore && el('button', { type: 'button', id: 'more-tasks', class: 'more', onclick: more }, 'more'))
  }

  #members() {
    const members = sorted(matching(this.look.value.members, (m) => `${m.name} ${m.pool ?? ''}`))
    const loads = new Map((this.load.value ?? noLoad).members.map((m) => [m.id, m]))
    const heading = [title('members', 'Members'), el('p', { class: 'legend' }, 'stress in the last hour and now, of 1000 · tasks of slots · round trip')]
    return this.#section('members', this.look, {}, heading,
      el('ul', { class: this.#whole.has('members') ? 'rows' : 'rows few' }, ...this.#shown('members', members).map((m) => memberRow(m, loads.get(m.id)))),
      this.#allButton('members', members.length, 'member', narrowMembers))
  }

  #mesh() {
    const { value, at, isBusy } = this.mesh
    const again = el('button', { type: 'button', id: 'probe', 'aria-busy': String(isBusy), onclick: () => this.mesh.refresh() }, 'ask again')
    return this.#section('mesh', this.mesh, {}, [title('mesh', 'Network'), again],
      el('div', { id: 'trips' }, ...(value ? meshView(value, at, this.look.value.members) : [])))
  }
}
