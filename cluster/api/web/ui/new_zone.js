// The form for new zones, and the list of deleted zones.
import { confirmAction } from './confirm_action.js';
import { requestJSON, get, zonePath } from './api.js';
import { withoutDot, displayName, splitList } from './dns.js';
import { h } from './dom.js';
import { timeAgo, formField, formFooter, row, dialog, table } from './components.js';
import { zoneLink } from './links.js';
import { redraw, announce, showDialog } from './state.js';
import * as templates from './templates.js';
import { formatDate, t } from './text.js';
import { parseZoneName } from './typed.js';
import { list, loadZones } from './zone_list.js';

const form = { name: '', servers: '', guessed: '', primaries: '', template: '', why: '', busy: false };

/** Opens the form and suggests the nameservers of an existing zone. */
export async function openNewZone() {
  Object.assign(form, { name: '', primaries: '', why: '', busy: false });
  showDialog(newZoneDialog);
  templates.load();
  const other = list.zones.find((z) => !z.secondary);
  if (form.servers || !other) return;
  const got = await get(`${zonePath(other.name)}/rrsets?type=NS&limit=1`).catch(() => null);
  const servers = /** @type {string[]} */ (got?.rrsets[0]?.records ?? []).filter(
    (s) => !s.endsWith(`.${other.name}`) || list.zones.length > 1,
  );
  if (!form.template) form.servers ||= form.guessed = servers.map(withoutDot).join(' ');
  redraw();
}

/** @param {Event} event */
async function createZone(event) {
  event.preventDefault();
  Object.assign(form, { busy: true, why: '' });
  redraw();
  const masters = splitList(form.primaries);
  try {
    const typed = [form.name, ...(masters.length ? [] : splitList(form.servers))];
    const [name, ...servers] = await Promise.all(typed.map(parseZoneName));
    if (masters.length) await requestJSON('POST', '/api/v1/servers/localhost/zones?rrsets=false', { name, kind: 'Slave', masters });
    else await requestJSON('POST', '/eider/v1/changes', { ops: [{ do: 'create-zone', name, servers, template: form.template }] });
    showDialog(null);
    location.hash = zoneLink(name);
  } catch (e) {
    form.why = /** @type {Error} */ (e).message;
  }
  form.busy = false;
  redraw();
}

/** The choice of a template, if there are any. */
function templateField() {
  const one = templates.templates.find((some) => some.name === form.template);
  return h(
    'label',
    { key: 'template' },
    h('b', null, t.template),
    h(
      'span.acts',
      null,
      h(
        'select',
        {
          name: 'template',
          value: form.template,
          onchange: (/** @type {any} */ e) => {
            form.template = e.target.value;
            if (form.template && form.servers === form.guessed) form.servers = ''; // the template may have its own
            redraw();
          },
        },
        h('option', { value: '' }, t.templateNone),
        templates.templates.map((some) => h('option', { value: some.name }, some.name)),
      ),
      one &&
        h(
          'button',
          { key: 'edit', type: 'button', onclick: () => templates.openTemplate(one, () => showDialog(newZoneDialog)) },
          t.edit(''),
        ),
    ),
  );
}

const newZoneDialog = () =>
  dialog(
    t.newZone,
    { key: 'newzone', focus: 'input' },
    h(
      'form.form',
      { onsubmit: createZone },
      formField(form, 'name', t.colName, t.newZoneName, { placeholder: 'example.com', required: true }),
      !form.primaries && templates.templates.length > 0 && templateField(),
      !form.primaries &&
        formField(form, 'servers', t.newZoneServers, form.template ? t.newZoneServersOf : t.newZoneServersHow, {
          placeholder: 'ns1.example.net ns2.example.net',
        }),
      formField(form, 'primaries', t.newZonePrimaries, t.newZonePrimariesHow, { placeholder: '192.0.2.1' }),
      formFooter(form, t.createZone),
    ),
  );

/** The deleted zones that can be restored. */
export const deletedZones = () =>
  list.deleted.length > 0 &&
  h(
    'details.deleted',
    { key: 'deleted' },
    h('summary', null, t.deletedZones(list.deleted.length)),
    table(
      '',
      t.deletedZones(list.deleted.length),
      [t.colName, t.deletedWhen, t.colActions],
      list.deleted.map((z) =>
        row(
          { key: `${z.zone} ${z.serial}` },
          displayName(z.zone),
          [timeAgo(z.deleted), `, ${t.keptUntil(formatDate(z.until))}`],
          h(
            'button',
            {
              type: 'button',
              onclick: () =>
                confirmAction({
                  title: t.undeleteTitle(displayName(z.zone)),
                  text: t.undeleteText,
                  button: t.undelete,
                  method: 'POST',
                  path: `${zonePath(z.zone)}/undelete?serial=${z.serial}`,
                  done: () => {
                    announce(t.undeleted(displayName(z.zone)));
                    loadZones();
                  },
                }),
            },
            t.undelete,
          ),
        ),
      ),
    ),
  );
