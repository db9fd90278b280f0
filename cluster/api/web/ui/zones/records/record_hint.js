// The hint below the record form: an error, a warning, or the resulting data. Warnings about other
// records of the zone are only a forecast: the review has those of the server.
import { isInZone, shortTTL } from '../../shared/dns.js';
import { ownershipHint } from '../../shared/owners.js';
import { currentRRset, siblingRecords } from '../../shared/staged_records.js';
import { sentence, t } from '../../shared/text.js';
import { recordKey } from '../../shared/view_records.js';
import { zone } from '../../shared/zone.js';
import { isInPlace, rowID } from './record_rows.js';

/** @typedef {import('./editor.js').Editing} Editing @typedef {{name: string, type: string, view: string}} Target */

/** Whether a new record replaces the addresses of its name. @param {Target} target */
export const replacesAddresses = (target) =>
  ['POOL', 'ALIAS'].includes(target.type) && ['A', 'AAAA'].some((type) => siblingRecords({ ...target, type }).length);

/** The problem of the host that an MX, NS or SRV record points to. @param {import('../../shared/typed.js').Parsed} one */
function hostWarning({ type, view, target: name }) {
  if (!['MX', 'NS', 'SRV'].includes(type) || !name || !isInZone(name, zone.apex)) return '';
  const has = (/** @type {string} */ kind) => [view, ''].some((of) => siblingRecords({ name, type: kind, view: of }).length);
  if (has('CNAME')) return t.dataWarnings.alias; // RFC 2181 section 10.3
  return ['A', 'AAAA', 'POOL', 'ALIAS'].some(has) ? '' : t.dataWarnings.missing;
}

/** The kind of a mail policy, of which a name can have one. @param {string} data canonical */
const policyOf = (data) => /^"v=(spf|dmarc)1[ ;"]/i.exec(data)?.[1].toUpperCase();

/** The warning for a renamed record that gets the TTL of its new RRset. @param {Editing} one @param {Target} target */
function joinedTTLWarning({ row, ttl }, target) {
  const [sibling] = siblingRecords(target);
  if (!row || !sibling || ttl?.trim() || isInPlace(row, target)) return '';
  return sibling.ttl === row.ttl ? '' : t.joinsTTL(shortTTL(row.ttl), shortTTL(sibling.ttl));
}

/** @param {Editing} one @param {Target} target */
function warningOf(one, target) {
  const { row, parsed } = one;
  const isGone = row && row.was !== null && !currentRRset(row.set)?.records.some((r) => rowID(row.set, recordKey(row.set, r)) === row.id);
  if (isGone) return t.recordIsGone;
  if (parsed?.warnings.length) return parsed.warnings.map(sentence).join('\n');
  if (target.view && row && !row.view) return t.removedForOthers;
  if (replacesAddresses(target)) return t.replacesAddresses;
  if (!parsed || parsed.error) return '';
  const policy = policyOf(parsed.data);
  const isSecond = policy && siblingRecords(target).some(({ data }) => data !== row?.now && policyOf(data) === policy);
  return isSecond ? t.secondPolicy(policy) : [hostWarning(parsed), joinedTTLWarning(one, target)].filter(Boolean).join('\n');
}

/**
 * @param {Editing} one
 * @param {Target} target
 * @returns {{severity: 'bad' | 'warning' | '', text: string, at?: string}} at is the invalid field
 */
export function recordHint(one, target) {
  const { row, parts, parsed } = one;
  if (one.error) return { severity: 'bad', text: one.error, at: one.at };
  const error = parsed?.error;
  const isFinished = error?.field === 'name' || (error?.part !== undefined && Boolean(parts?.[error.part]));
  if (error && isFinished) return { severity: 'bad', text: sentence(error.text), at: `${error.field}${error.part ?? ''}` };
  const warning = warningOf(one, target);
  if (warning) return { severity: 'warning', text: warning };
  const siblings = siblingRecords(target);
  const all = siblings.length + (row && isInPlace(row, target) ? 0 : 1);
  const changesTTL = all > 1 && parsed?.ttl !== undefined && parsed.ttl !== siblings[0].ttl;
  const data = parsed?.type === one.type && parsed.readable_data;
  const becomes = data && data !== (parts?.join(' ') ?? one.data).trim() && parsed.data !== row?.now && t.becomes(data);
  const texts = [parsed?.meaning ? sentence(parsed.meaning) : becomes, changesTTL && t.ttlAll(all), ownershipHint(row?.ownership)];
  return { severity: '', text: texts.filter(Boolean).join('\n') };
}
