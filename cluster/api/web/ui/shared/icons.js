// Icons. Each one is next to a text or has a title.
import { h } from './dom.js';

/** @type {Record<string, string>} */
const paths = {
  overview: 'M3 15V8M7 15V3M11 15v-5M15 15V6',
  zones: 'M3 4.5h12M3 9h12M3 13.5h8',
  views: 'M2 9s2.500-4.500 7-4.500S16 9 16 9s-2.500 4.500-7 4.500S2 9 2 9M9 7a2 2 0 1 0 0 4 2 2 0 0 0 0-4',
  history: 'M3 3v3.5h3.5M3.3 6.5a6.3 6.3 0 1 1-.5 3.5M9 5.5V9l2.5 1.5',
  statistics: 'M3 3v12h12M6 11l3-4 2.500 2L15 4.500',
  lookup: 'M3 5l4 4-4 4M9.500 13.500H15',
  access: 'M6.5 9.5a3.5 3.5 0 1 1 3-1.8l5.5 5.5M12 10.7l2-2',
  nodes:
    'M9 3.2a1.8 1.8 0 1 0 0 3.6 1.8 1.8 0 0 0 0-3.6M4 11a1.8 1.8 0 1 0 0 3.6A1.8 1.8 0 0 0 4 11M14 11a1.8 1.8 0 1 0 0 3.6 1.8 ' +
    '1.8 0 0 0 0-3.6M8 6.5 5 11.2M10 6.5l3 4.7',
  search: 'M8 3a5 5 0 1 0 0 10A5 5 0 0 0 8 3m3.7 8.7L15.500 15.500',
  add: 'M9 3.500v11M3.500 9h11',
  edit: 'M3.500 14.500l.8-3.300 7.700-7.700 2.500 2.500-7.700 7.700zM10.500 5l2.500 2.500',
  remove: 'M4 5.500h10M7.500 5.500V3.500h3v2M5.500 5.500l.6 9h5.800l.6-9',
  undo: 'M6 3.500 3 6.500l3 3M3 6.500h7.500a3.800 3.800 0 0 1 0 7.500H7',
  up: 'M9 14V4M5 8l4-4 4 4',
  help: 'M9 2a7 7 0 1 0 0 14A7 7 0 0 0 9 2M7 7a2 2 0 1 1 3 1.700c-.6.400-1 .7-1 1.400M9 12.600v.1',
  check: 'M4 9.500l3.500 3.500L14 5.500',
  down: 'M5 7.500l4 4 4-4',
  close: 'M4.500 4.500l9 9M13.500 4.500l-9 9',
  copy: 'M6.500 6.500h8v8h-8zM4 11.500H3.500v-8h8V4',
};

/** @param {string} name */
export const icon = (name) => h('svg.icon', { viewBox: '0 0 18 18', 'aria-hidden': 'true' }, h('path', { d: paths[name] }));
