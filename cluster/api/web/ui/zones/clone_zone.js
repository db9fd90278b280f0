// The form that copies the records of the open zone into a new zone.
import { zonePath } from '../shared/api.js';
import { dialog, formField, formFooter } from '../shared/components.js';
import { confirmAction } from '../shared/confirm_action.js';
import { displayName, relativeName, reverseOwner, withoutDot } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { zoneLink } from '../shared/links.js';
import { ownershipOf } from '../shared/owners.js';
import { redraw, showDialog, state } from '../shared/state.js';
import { t } from '../shared/text.js';
import { parseZoneName } from '../shared/typed.js';
import { joinOwner, parseRecord } from '../shared/view_records.js';
import { zone } from '../shared/zone.js';

/** Types whose data is only valid for the original zone. */
const boundToZone = ['RRSIG', 'NSEC', 'NSEC3', 'NSEC3PARAM', 'DNSKEY', 'CDS', 'CDNSKEY', 'DS', 'ZONEMD'];

const form = { name: '', rename: true, at: '', error: '' };

export function openClone() {
  Object.assign(form, { name: '', rename: true, at: '', error: '' });
  showDialog(cloneDialog);
}

/** The records of an RRset that are neither leased nor automatic: copies would stay for good. @param {typeof zone.sets[0]} set */
const permanentRecords = (set) =>
  set.records.filter((record) => {
    const ownership = ownershipOf(set, record);
    return !ownership?.expires && ownership?.owned_by !== reverseOwner;
  });

/** The records of the open zone as a zone file. @param {string} apex of the new zone */
function zoneFile(apex) {
  const oldName = new RegExp(`(?<=^|[\\s.=])${withoutDot(zone.apex).replace(/\W/g, '\\$&')}(?=\\.?(\\s|$))`, 'gi');
  return zone.sets
    .filter((set) => !boundToZone.includes(set.type))
    .flatMap((set) =>
      permanentRecords(set).map((record) => {
        const { view, ttl, type, data } = parseRecord(set, record);
        const owner = relativeName(set.name, zone.apex);
        const keep = !form.rename || type === 'SOA' || type === 'TXT' || (type === 'NS' && owner === '@');
        return `${joinOwner(owner, view)} ${ttl} ${type} ${keep ? data : data.replace(oldName, () => withoutDot(apex))}\n`;
      }),
    )
    .join('');
}

/** @param {Event} event */
async function previewClone(event) {
  event.preventDefault();
  const apex = await parseZoneName(form.name).catch((e) => void Object.assign(form, { at: 'name', error: e.message }));
  if (!apex || state.dialog !== cloneDialog) return redraw();
  confirmAction({
    title: t.cloneAs(displayName(apex)),
    text: t.cloneRecords,
    button: t.createZone,
    method: 'POST',
    path: `${zonePath(apex)}/import?mode=create&clone_of=${encodeURIComponent(zone.apex)}`,
    body: zoneFile(apex),
    preview: true,
    back: () => showDialog(cloneDialog),
    done: (_, stayed) => stayed && (location.hash = zoneLink(apex)),
  });
}

const cloneDialog = () =>
  dialog(
    t.cloneTitle(displayName(zone.apex)),
    { key: 'clone', focus: 'input' },
    h(
      'form.form',
      { onsubmit: previewClone },
      formField(form, 'name', t.cloneName, t.cloneHow, { required: true, placeholder: 'example.com' }),
      h(
        'label.check',
        null,
        h('input', { type: 'checkbox', checked: form.rename, onchange: (/** @type {any} */ e) => (form.rename = e.target.checked) }),
        t.cloneRename(displayName(zone.apex)),
      ),
      formFooter({ error: '', busy: false }, t.importPreview),
    ),
  );
