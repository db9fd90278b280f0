// Separate fields for the parts of record data. The server defines the parts of each type, and
// splits and joins the data.
import { get } from '../../shared/api.js';
import { redraw } from '../../shared/state.js';
import { t } from '../../shared/text.js';

/**
 * The parts of a type and the words of an example.
 * @typedef {{parts: API['Part'][], example: string[]}} Layout
 */
/** @type {Map<string, Layout>} */
const layouts = new Map();
/** @type {Map<string, string>} */
const examples = new Map();
/** @type {Promise<void> | null} */
let loading = null;

/** An example of the data of a type. @param {string} type */
export const exampleData = (type) => examples.get(type) ?? '';

/** Loads the parts of all types once. */
export const loadLayouts = () => (loading ??= fetchLayouts());

export const hasLayouts = () => layouts.size > 0;

async function fetchLayouts() {
  try {
    for (const { type, parts, example } of await get('/eider/v1/types')) {
      examples.set(type, example);
      const words = example.replaceAll('"', '').split(' ');
      if (parts.length > 1) layouts.set(type, { parts, example: [...words.splice(0, parts.length - 1), words.join(' ')] });
    }
    redraw();
  } catch {
    loading = null; // all data is edited as text until then
  }
}

/** @param {string} type */
export const layout = (type) => layouts.get(type);

/** The valid values of a part, if there are only a few. @param {string} type @param {number} i */
export const choices = (type, i) => t.choices[type]?.[i];

/** The parts of a new record; null if the type has only one. @param {string} type */
export const emptyParts = (type) => layout(type)?.example.map((word, i) => (choices(type, i) ? word : '')) ?? null;
