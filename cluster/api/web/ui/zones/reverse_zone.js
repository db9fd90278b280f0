// The offer of automatic PTR records in the forms that create a reverse zone.
import { canonicalAddress } from '../shared/addresses.js';
import { switchControl } from '../shared/controls.js';
import { h } from '../shared/dom.js';
import { isReverse } from '../shared/search_text.js';
import { t } from '../shared/text.js';

/** @typedef {{name: string, autoPTR: boolean}} Form */

/** Whether the user has typed a network or the name of a reverse zone. @param {Form} form */
function isForReverseZone(form) {
  const name = form.name.trim();
  return isReverse(name.replace(/\.?$/, '.')) || Boolean(canonicalAddress(name.split('/')[0]));
}

/** @param {Form} form */
export const wantsAutoPTR = (form) => form.autoPTR && isForReverseZone(form);

/** @param {Form} form */
export const autoPTRField = (form) =>
  isForReverseZone(form) && h('div', { key: 'autoPTR' }, switchControl(form, 'autoPTR', t.autoPTR), h('small', null, t.autoPTRHow));
