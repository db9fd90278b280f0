// The zones and TSIG keys that forms offer.
import { lists } from './access_lists.js';
import { displayName, withoutDot } from './dns.js';
import { h } from './dom.js';
import { searchable } from './search_text.js';
import { t } from './text.js';
import { list, loadZones } from './zone_list.js';

const maxZones = 200; // typing finds the others

/** The props of a field that offers `zoneChoices`. It also accepts a zone that does not exist yet. */
export const zoneField = { list: 'zone-choices', onfocus: loadZones };

/** The zones that complete the last word of a field. @param {string} typed */
export function zoneChoices(typed) {
  const before = typed.replace(/[^\s,]*$/, '');
  const word = typed.slice(before.length).toLowerCase();
  const found = list.zones.filter((z) => searchable(z.name).includes(word)).slice(0, maxZones);
  return h(
    'datalist',
    { id: zoneField.list },
    found.map((z) => h('option', { value: before + displayName(z.name) })),
  );
}

/** The options for a TSIG key, each with its value and its text. @param {string} current keeps its final dot */
export const keyChoices = (current) => [
  ['', t.noKey],
  ...lists.keys.map(({ name }) => [name === current ? name : withoutDot(name), displayName(name)]),
];
