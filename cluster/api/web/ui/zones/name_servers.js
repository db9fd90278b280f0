// The name servers of a new zone: the field for them, and what it proposes.
import { get, zonePath } from '../shared/api.js';
import { servingNodes } from '../shared/cluster_status.js';
import { formField } from '../shared/components.js';
import { withoutDot } from '../shared/dns.js';
import { isReverse } from '../shared/search_text.js';
import { redraw } from '../shared/state.js';
import { t } from '../shared/text.js';
import { list } from '../shared/zone_list.js';

/** @typedef {{name: string, servers: string, proposed: string}} Form */

/** The name servers of an existing zone. @type {string[]} */
let inUse = [];
/** Whether its delegation is verified. Otherwise they may be those of a previous provider. */
let areVerified = false;

export async function loadServersInUse() {
  const primaries = list.zones.filter((z) => !z.secondary && !z.catalog);
  const other = primaries.find((z) => z.states?.delegation?.state === 'ok') ?? primaries[0];
  const got = other && (await get(`${zonePath(other.name)}/rrsets?type=NS&limit=1`).catch(() => null));
  inUse = got?.rrsets[0]?.records.map(withoutDot) ?? [];
  areVerified = other?.states?.delegation?.state === 'ok';
  redraw();
}

/** A name server for each node, with the addresses at which resolvers can reach it. @param {string} zone */
function serversOfNodes(zone) {
  const nodes = servingNodes();
  const areLabels = nodes.every((n) => /^[a-z]([a-z\d-]*[a-z\d])?$/i.test(n.id));
  return nodes.map((n, i) => {
    const addresses = (n.public_addrs ?? []).filter((a) => a.endsWith(':53')).map((a) => a.replace(/^\[|]?:53$/g, ''));
    return `${areLabels ? n.id : `ns${i + 1}`}.${zone}${addresses.length ? `=${addresses}` : ''}`;
  });
}

/** @param {string} typed the name of the zone */
function proposal(typed) {
  const zone = typed.trim().replace(/\.$/, '');
  const canHaveHosts = zone && !/[\s/=,]/.test(zone) && !isReverse(`${zone}.`);
  const suffice = areVerified && inUse.length >= servingNodes().length;
  return (!suffice && canHaveHosts ? serversOfNodes(zone) : inUse).join('\n');
}

/** The field. It follows the name of the zone until the user edits it. @param {Form} form @param {boolean} [hasTemplate] */
export function serversField(form, hasTemplate) {
  if (form.servers === form.proposed) form.servers = form.proposed = hasTemplate ? '' : proposal(form.name);
  return formField(form, 'servers', t.newZoneServers, hasTemplate ? t.newZoneServersOf : t.newZoneServersHow, {
    rows: Math.max(2, form.proposed.split('\n').length),
    placeholder: 'ns1.example.net\nns2.example.com=192.0.2.2',
  });
}

/** Commas separate servers, or the addresses of one. @param {string} text */
export const splitServers = (text) =>
  text
    .split(/,?\s+/)
    .flatMap((word) => (word.includes('=') ? word : word.split(',')))
    .filter(Boolean);
