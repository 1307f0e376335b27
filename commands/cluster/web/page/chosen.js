// What the user has chosen on the front page. It is in the address, so that a link shows the same view.

import { choices } from './tasks.js'
import { ranges } from './timeline.js'

const address = new URLSearchParams(location.search)
const oneOf = (names, name) => (Object.hasOwn(names, name) ? name : null)

export const chosen = {
  find: address.get('find') ?? '',
  tasks: oneOf(choices, address.get('tasks')) ?? 'by job',
  range: oneOf(ranges, address.get('range')), // of the timeline; null: the one that fits
}

// choose changes some of the choices.
export function choose(changes) {
  Object.assign(chosen, changes)
  const values = { ...chosen, tasks: chosen.tasks === 'by job' ? '' : chosen.tasks }
  const query = String(new URLSearchParams(Object.entries(values).filter(([, value]) => value)))
  history.replaceState(null, '', `${location.pathname}${query && `?${query}`}${location.hash}`)
}

// matching returns the items whose name contains the text of the filter box.
export const matching = (items, name = (item) => item.name) => items.filter((item) => name(item).toLowerCase().includes(chosen.find.toLowerCase()))
