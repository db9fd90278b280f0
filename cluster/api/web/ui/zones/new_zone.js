// The form for new zones.
import { formatServers, parseServer } from './settings/setting_forms.js';
import { loadKeys } from '../shared/access_lists.js';
import { keyChoices } from '../shared/choices.js';
import { formField, formFooter, dialog, formSelect } from '../shared/components.js';
import { submitAction } from '../shared/confirm_action.js';
import { radioControl } from '../shared/controls.js';
import { splitList } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { keepInput } from '../shared/drafts.js';
import { zoneLink } from '../shared/links.js';
import { redraw, showDialog } from '../shared/state.js';
import { t } from '../shared/text.js';
import { openImport } from './import.js';
import { loadServersInUse, serversField, splitServers } from './name_servers.js';
import { autoPTRField, wantsAutoPTR } from './reverse_zone.js';
import * as templates from './templates.js';

const emptyForm = {
  source: 'empty',
  name: '',
  servers: '',
  proposed: '',
  primaries: '',
  key: '',
  autoPTR: false,
  at: '',
  error: '',
  busy: false,
};
const form = { ...emptyForm, template: '' };

export function openNewZone() {
  Object.assign(form, emptyForm);
  showDialog(newZoneDialog);
  templates.load();
  loadKeys();
  loadServersInUse();
}

/** @param {Event} event */
async function createZone(event) {
  event.preventDefault();
  if (form.source === 'import')
    return openImport('', { name: form.name, servers: form.servers, proposed: form.proposed, autoPTR: form.autoPTR });

  Object.assign(form, { busy: true, error: '', at: '' });
  redraw();

  const name = form.name.trim();
  const primaries = formatServers(
    splitList(form.primaries)
      .map(parseServer)
      .map((server) => ({ ...server, key: server.key || form.key })),
  );
  const source =
    form.source === 'secondary'
      ? { settings: { primaries } }
      : { servers: splitServers(form.servers), template: form.template, settings: wantsAutoPTR(form) ? { reverse: 'auto' } : undefined };

  try {
    await submitAction({
      title: t.cloneAs(name),
      button: t.createZone,
      method: 'POST',
      path: '/eider/v1/changes',
      body: { ops: [{ do: 'create-zone', name, ...source }] },
      fixes: { zone_incomplete: { label: t.editServers, run: () => keepInput(() => showDialog(newZoneDialog)) } },
      done: (got, stayed) => {
        const created = (got.diff ?? []).filter((d) => d.start);
        if (stayed) location.hash = created.length === 1 ? zoneLink(created[0].zone) : '#/zones'; // a network can need several
      },
    });
  } catch (e) {
    const { message, field } = /** @type {import('../shared/api.js').Failure} */ (e);
    Object.assign(form, { error: message, at: { name: 'name', servers: 'servers', settings: 'primaries' }[field] ?? '' });
  }

  form.busy = false;
  redraw();
}

/** The choice of a template, if there are any. */
function templateField() {
  const one = templates.templates.find((some) => some.name === form.template);
  const choose = (/** @type {any} */ e) => {
    form.template = e.target.value;
    redraw();
  };

  const select = h(
    'select',
    { name: 'template', value: form.template, onchange: choose },
    h('option', { value: '' }, t.templateNone),
    templates.templates.map((some) => h('option', { value: some.name }, some.name)),
  );
  const editButton =
    one &&
    h('button', { key: 'edit', type: 'button', onclick: () => templates.openTemplate(one, () => showDialog(newZoneDialog)) }, t.edit(''));

  return h('label', { key: 'template' }, h('b', null, t.template), h('span.acts', null, select, editButton));
}

const newZoneDialog = () =>
  dialog(
    t.newZone,
    { key: 'newzone', focus: 'input' },
    h(
      'form.form',
      { onsubmit: createZone },
      formField(form, 'name', t.colName, t.newZoneName, { placeholder: 'example.com', required: form.source !== 'import' }),
      radioControl(form, 'source', t.records, t.zoneSources),
      form.source === 'empty' && [
        templates.templates.length > 0 && templateField(),
        serversField(form, Boolean(form.template)),
        autoPTRField(form),
      ],
      form.source === 'secondary' && [
        formField(form, 'primaries', t.newZonePrimaries, t.newZonePrimariesHow, {
          placeholder: '192.0.2.1',
          required: true,
          pattern: '.*\\w.*',
        }),
        formSelect(form, 'key', t.tsigKey, keyChoices(form.key)),
      ],
      formFooter(form, form.source === 'import' ? t.next : t.createZone),
    ),
  );
