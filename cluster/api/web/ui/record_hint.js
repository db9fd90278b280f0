// The hint below the record form: an error, a warning, or the resulting data.
import { completeData, dataWarning, dataError, hostError, parseTTL } from './dns.js';
import * as fields from './fields.js';
import { checkMailRecord } from './mail_records.js';
import { claimHint } from './owners.js';
import { NOTHING, recordKey } from './view_records.js';
import { unescapeBytes } from './idna.js';
import { currentRRset, siblingRecords } from './staged_records.js';
import { t } from './text.js';
import { zone } from './zone.js';

/**
 * @param {import('./editor.js').Editing} one
 * @param {string} name absolute
 * @returns {['bad' | 'warning' | '', string]} the severity and the text
 */
export function recordHint(one, name) {
  const { row, type, view, parts } = one;
  if (one.why) return ['bad', one.why];
  if (row && row.was !== null && !currentRRset(row.set.name, row.set.type)?.records.some((r) => recordKey(row.set, r) === row.key))
    return ['warning', t.recordIsGone];
  if (view && row && !row.view) return ['warning', t.removedForOthers];
  if ((type === 'POOL' || type === 'ALIAS') && ['A', 'AAAA'].some((kind) => siblingRecords(name, kind, view).length))
    return ['warning', t.replacesAddresses];
  if (type === NOTHING || (parts && fields.missingPart(type, parts) >= 0)) return ['', ''];
  const data = completeData(type, one.data, zone.apex);
  const notHost = hostError(type, data);
  if (notHost) return ['bad', t.dataErrors[notHost]];
  const has = (/** @type {string} */ host, /** @type {string} */ kind) =>
    [view, ''].some((of) => siblingRecords(host, kind, of).length > 0);
  const odd = !dataError(type, data) && dataWarning(type, data, zone.apex, has);
  if (odd) return ['warning', t.dataWarnings[odd]];
  const have = siblingRecords(name, type, view);
  const mail =
    type === 'TXT' &&
    checkMailRecord(
      name,
      data,
      have.map((other) => other.data).filter((other) => other !== row?.now),
    );
  const all = have.length + (row ? 0 : 1);
  const ttlHint = have.length > 0 && all > 1 && parseTTL(one.ttl) !== have[0].ttl ? t.ttlAll(all) : '';
  if (mail) return [mail[0], `${mail[1]} ${ttlHint}`];
  if (data && unescapeBytes(data) !== one.data.trim()) return ['', t.becomes(unescapeBytes(data))];
  return ['', ttlHint || claimHint(row?.claim)];
}
