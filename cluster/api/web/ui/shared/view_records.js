// Conversion of records that belong to a view. The server stores them in one RRset of type VIEW per
// name, with the view, TTL and type in the data. The web interface shows them with their own type:
// www, type A, 10.0.0.10, view office.
import { relativeName, shortTTL } from './dns.js';
import { t } from './text.js';

/**
 * A record as displayed. The view is empty for all clients.
 * @typedef {{view: string, type: string, ttl: number, data: string}} DisplayRecord
 * The name and type of an RRset.
 * @typedef {{name: string, type: string}} RRsetKey
 */

/** The type of RRsets that hold the records of views. */
export const VIEW = 'VIEW';
/** The type of a record that hides the default records from a view. It has no data. */
export const NOTHING = 'NOTHING';

/**
 * Parses a record of an RRset for display.
 * @param {{type: string, ttl: number}} set
 * @param {string} record
 * @returns {DisplayRecord}
 */
export function parseRecord(set, record) {
  const [, view, ttl, type, data = ''] = (set.type === VIEW && /^(\S+) (\d+) (\S+)(?: (.*))?$/s.exec(record)) || [];
  return view ? { view, type, ttl: Number(ttl), data } : { view: '', type: set.type, ttl: set.ttl, data: record };
}

/**
 * The RRset that holds the records of a name, type and view.
 * @param {string} name
 * @param {string} type
 * @param {string} view
 * @returns {RRsetKey}
 */
export const rrsetOf = (name, type, view) => ({ name, type: view ? VIEW : type });

/** Formats a record for its RRset and returns the TTL of the RRset. @param {DisplayRecord} one */
export const formatRecord = ({ view, type, ttl, data }) =>
  view ? { ttl: 0, record: `${view} ${ttl} ${type}${data && ` ${data}`}` } : { ttl, record: data };

/**
 * Identifies a record within its RRset, whatever its position and its TTL.
 * @param {{type: string}} set
 * @param {string} record
 */
export const recordKey = (set, record) => (set.type === VIEW ? record.replace(/ \d+/, '') : record);

/** Whether two records of an RRset share one TTL. @param {{view: string, type: string}} a @param {typeof a} b */
export const haveSameTTL = (a, b) => a.view === b.view && a.type === b.type;

/**
 * Splits www@office into owner and view. An @ in the owner is escaped as \@.
 * @param {string} text
 * @returns {[string, string]}
 */
function splitOwner(text) {
  const [, name, view] = /^(|.*[^\\])@([a-z0-9](?:[\w-]*[a-z0-9])?)$/i.exec(text) ?? [];
  return view ? [name || '@', view.toLowerCase()] : [text, ''];
}

/** Joins owner and view. @param {string} name relative to the zone @param {string} view */
export const joinOwner = (name, view) => (view ? `${name === '@' ? '' : name}@${view}` : name);

/** Splits an absolute owner with a view, such as www.example.org.@office. @param {string} owner */
const splitAbsolute = (owner) => (owner.endsWith('.') ? [owner, ''] : splitOwner(owner));

/** The RRset of a diff line. @param {{owner: string, type: string}} line */
function rrsetOfLine({ owner, type }) {
  const [name, view] = splitAbsolute(owner);
  return rrsetOf(name, type, view);
}

/** Parses "OWNER TYPE", the notation for changed RRsets. @param {string} text */
export function parseRRsetName(text) {
  const [owner, type] = text.split(' ');
  return rrsetOfLine({ owner, type });
}

/** The relative name of the owner, including its view. @param {string} owner @param {string} apex */
export function relativeOwner(owner, apex) {
  const [name, view] = splitAbsolute(owner);
  return joinOwner(relativeName(name, apex), view);
}

/**
 * A record as a zone file line.
 * @param {string} name relative to the zone
 * @param {{type: string, ttl: number}} set
 * @param {string} record
 */
export function zoneFileLine(name, set, record) {
  const { view, type, ttl, data } = parseRecord(set, record);
  return `${joinOwner(name, view)} ${shortTTL(ttl)} ${type} ${data}`.trim();
}

/** The display name of a record type. @param {string} type */
export const typeName = (type) => (type === VIEW ? t.inViews : type);
