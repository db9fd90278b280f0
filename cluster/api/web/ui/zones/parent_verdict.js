// The verdict of the server on the DS records in the parent zone, for the tabs DNSSEC and Delegation.
import { notice } from '../shared/components.js';
import { formatTime, t } from '../shared/text.js';

/** @typedef {API['SignedZone']} Signing */

/** The tone, the title and the explanation of each verdict. @type {Record<string, string[]>} */
const verdicts = {
  wrong: ['stop', t.isBogus, t.isBogusMore],
  expired: ['stop', t.isBogus, t.signaturesExpired],
  elsewhere: ['stop', t.isSigned, t.serversLackKeys],
  unsigned_parent: ['', t.isSigned, t.parentUnsigned],
  matches: ['good', t.isSigned, t.dsMatches],
  missing: ['', t.isSigned, t.dsMissing],
  confirmed: ['', t.isSigned, t.dsConfirmed],
  unchecked: ['', t.isSigned, t.dsUnchecked],
};

/** @param {Signing} z */
function describe({ verdict = '', awaited_ds: tags = [], state }) {
  if (verdict === 'awaited') return ['', t.isSigned, t.dsAwaited(tags.join(', '))];
  return verdicts[verdict] ?? ['', t.signingStates[state] ?? state, ''];
}

/** @param {Signing} z a zone that the cluster signs @param {import('../shared/dom.js').Kid} [action] */
export function verdictNotice(z, action) {
  const [tone, title, more] = describe(z);
  return notice(tone, title, more, z.parent_checked && ` ${t.verifiedAt(formatTime(z.parent_checked))}`, action);
}

/** A text that changes with the verdict. The result of an earlier check is outdated then. @param {Signing | null} z */
export const verdictKey = (z) => JSON.stringify([z?.state, z?.verdict, z?.awaited_ds]);
