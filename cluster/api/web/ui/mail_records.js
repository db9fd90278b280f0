// Checks of the TXT records for email: SPF (RFC 7208), DKIM (RFC 6376) and DMARC (RFC 7489).
// They only examine the text. Included policies are not looked up.
import { isInvalidPrefix, parsePrefixes } from './dns.js';
import { t } from './text.js';

/** @typedef {['warning' | '', string]} Finding a problem, or what the record means */

/** The name and the text that a new record of each kind starts with. */
export const mailExamples = {
  SPF: { name: '@', data: 'v=spf1 mx ~all' },
  DKIM: { name: 'selector._domainkey', data: 'v=DKIM1; k=rsa; p=' },
  DMARC: { name: '_dmarc', data: 'v=DMARC1; p=none' },
};

const maxLookups = 10; // RFC 7208 section 4.6.4

/** The strings of TXT data, joined. @param {string} data */
const textOf = (data) => [...data.matchAll(/"((?:[^"\\]|\\.)*)"/g)].map((m) => m[1]).join('');

/** @param {string} text */
const isSPF = (text) => /^v=spf1( |$)/i.test(text);
/** @param {string} text */
const isDMARC = (text) => /^v\s*=\s*DMARC1\s*(;|$)/.test(text);

/** @param {string} term without its qualifier */
function isValidTerm(term) {
  const [, family, prefix] = /^ip([46]):(.+)$/.exec(term) ?? [];
  if (family) return !isInvalidPrefix(parsePrefixes(prefix)[0] ?? '') && !prefix.includes(',') && prefix.includes(':') === (family === '6');
  return (
    /^(all|(include|exists):\S+|(a|mx)(:[^/\s]+)?(\/\d+)?(\/\/\d+)?|ptr(:\S+)?|[a-z][\w.-]*=\S*)$/.test(term) &&
    !/^(include|ip[46]|v)=/.test(term)
  );
}

/** @param {string} text @returns {Finding} */
function checkSPF(text) {
  const words = text.toLowerCase().split(' ').filter(Boolean).slice(1);
  const terms = words.map((word) => word.replace(/^[-+~?]/, ''));
  const invalid = terms.findIndex((term) => !isValidTerm(term));
  if (invalid >= 0) return ['warning', t.spf.invalidTerm(words[invalid])];
  const lookups = terms.filter((term) => /^(include|a|mx|ptr|exists|redirect)([:/=]|$)/.test(term)).length;
  if (lookups > maxLookups) return ['warning', t.spf.tooManyLookups(lookups)];
  const all = terms.indexOf('all');
  if (all < 0) return terms.some((term) => term.startsWith('redirect=')) ? ['', t.spf.redirect] : ['warning', t.spf.noAll];
  if (terms.slice(all + 1).some((term) => !term.includes('='))) return ['warning', t.spf.afterAll];
  const meaning = t.spf.others[words[all][0]];
  return meaning ? ['', meaning] : ['warning', t.spf.passAll];
}

/** Parses "tag=value; ...". @param {string} text @returns {Record<string, string | undefined>} */
const parseTags = (text) =>
  Object.fromEntries(text.split(';').map((tag) => [tag.split('=')[0].trim(), tag.slice(tag.indexOf('=') + 1).trim()]));

/** @param {string} text @returns {Finding} */
function checkDMARC(text) {
  const { p = '', rua, ruf, pct = '100' } = parseTags(text);
  if (!isDMARC(text)) return ['warning', t.dmarc.version];
  if (!Object.hasOwn(t.dmarc.policies, p.toLowerCase())) return ['warning', t.dmarc.noPolicy];
  if (!/^(100|\d\d?)$/.test(pct)) return ['warning', t.dmarc.percent];
  if ([rua, ruf].some((list) => list?.split(',').some((uri) => !/^mailto:[^\s@]+@\S+$/i.test(uri.trim()))))
    return ['warning', t.dmarc.address];
  return ['', `${t.dmarc.policies[p.toLowerCase()]}${rua ? '' : ` ${t.dmarc.noReports}`}`];
}

/** @param {string} text @returns {Finding} */
function checkDKIM(text) {
  const { k = 'rsa', p } = parseTags(text);
  const key = p?.replace(/\s/g, '');
  if (!key) return ['warning', t.dkim.noKey];
  if (!/^[a-z\d+/]+={0,2}$/i.test(key) || key.length % 4 === 1) return ['warning', t.dkim.notBase64];
  const bytes = atob(key.replace(/=+$/, ''));
  if (k === 'ed25519') return bytes.length === 32 ? ['', t.dkim.complete('Ed25519')] : ['warning', t.dkim.incomplete];
  const [tag, sizeOfLength, high, low] = [...bytes.slice(0, 4)].map((c) => c.charCodeAt(0)); // a DER sequence starts with its length
  const length = sizeOfLength === 0x82 ? 4 + high * 256 + low : sizeOfLength === 0x81 ? 3 + high : 2 + sizeOfLength;
  return tag === 0x30 && length === bytes.length ? ['', t.dkim.complete('RSA')] : ['warning', t.dkim.incomplete];
}

/**
 * Checks a TXT record; returns null if it is not for email.
 * @param {string} name absolute
 * @param {string} data in zone file format
 * @param {string[]} others the data of the other TXT records of the name
 * @returns {Finding | null}
 */
export function checkMailRecord(name, data, others) {
  const text = textOf(data);
  const has = (/** @type {(text: string) => boolean} */ kind) => others.map(textOf).some(kind);
  if (text.includes('PRIVATE KEY')) return ['warning', t.dkim.privateKey];
  if (isSPF(text)) return has(isSPF) ? ['warning', t.spf.second] : checkSPF(text);
  if (/^v=spf1/i.test(text)) return ['warning', t.spf.version];
  if (/\._report\._dmarc\./i.test(name)) return null; // permits reports for another domain
  if (/^_dmarc\./i.test(name) && text) return has(isDMARC) ? ['warning', t.dmarc.second] : checkDMARC(text);
  if (isDMARC(text)) return ['warning', t.dmarc.name];
  if (/\._domainkey\./i.test(name)) return /(^|;)\s*(p|k)\s*=|^v=DKIM1/.test(text) ? checkDKIM(text) : null;
  return text.startsWith('v=DKIM1') ? ['warning', t.dkim.name] : null;
}
