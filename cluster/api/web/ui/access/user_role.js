// The form that changes the role of a user.
import { lists, load } from '../shared/access_lists.js';
import { dialog, formFooter, notice } from '../shared/components.js';
import { submitAction } from '../shared/confirm_action.js';
import { isOutdated } from '../shared/consequences.js';
import { equivalentCommand } from '../shared/controls.js';
import { h } from '../shared/dom.js';
import { reloadRole } from '../shared/rights.js';
import { announce, redraw, showDialog, state } from '../shared/state.js';
import { t } from '../shared/text.js';

const form = { name: '', before: '', role: '', error: '', busy: false, done: () => {} };

/** @param {import('./access.js').User} user @param {() => void} done */
export function openRoleForm({ name, role }, done) {
  Object.assign(form, { name, before: role, role, error: '', busy: false, done });
  showDialog(roleDialog);
}

/** @param {Event} event */
async function submit(event) {
  event.preventDefault();
  Object.assign(form, { busy: true, error: '' });
  redraw();
  try {
    await submitAction({
      title: t.changeRoleOf(form.name),
      button: t.changeRole,
      method: 'POST',
      path: `/eider/v1/people/${encodeURIComponent(form.name)}/role`,
      body: { role: form.role, expect: form.before },
      done: async () => {
        announce(t.done);
        await reloadRole();
        form.done();
      },
    });
  } catch (e) {
    form.error = /** @type {Error} */ (e).message;
    if (isOutdated(e)) await rebaseForm();
  }
  form.busy = false;
  redraw();
}

/** Bases the form on the current role, which the error has named. */
async function rebaseForm() {
  await load();
  form.before = lists.people.find((user) => user.name === form.name)?.role ?? form.before;
}

const roleDialog = () =>
  dialog(
    t.changeRoleOf(form.name),
    { key: 'role', focus: 'select' },
    h(
      'form.form',
      { onsubmit: submit },
      h(
        'label',
        null,
        h('b', null, t.role),
        h(
          'select',
          {
            name: 'role',
            value: form.role,
            onchange: (/** @type {any} */ e) => {
              form.role = e.target.value;
              redraw();
            },
          },
          Object.keys(t.rolesHow).map((value) => h('option', { value }, t.roles[value])),
        ),
      ),
      h('p.muted', null, t.rolesHow[form.role], ' ', t.roleAppliesNow),
      form.role !== 'admin' && state.session?.who === `person ${form.name}` && notice('', t.ownRole, t.ownRoleHow),
      equivalentCommand(['user', 'set-role', form.name, form.role]),
      formFooter({ error: form.error, busy: form.busy || form.role === form.before }, t.changeRole),
    ),
  );
