// The form that grants access to a record: who, which names and what. It can invite a new user.
import { load, ruleSubjects, subjectField } from '../shared/access_lists.js';
import { dialog, formField, formFooter, formSelect } from '../shared/components.js';
import { submitAction } from '../shared/confirm_action.js';
import { displayName, withoutDot } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { announce, redraw, showDialog } from '../shared/state.js';
import { t } from '../shared/text.js';
import { typeName } from '../shared/view_records.js';
import { openForm, showInvitation } from './create_access.js';
import { readingNotice } from './rule_text.js';

/** The value of `who` for a user who is invited. It is the default, so that no existing one gets access by accident. */
const newUser = '';

const form = { zone: '', owner: '', type: '', who: newUser, name: '', scope: 'exact', types: '', error: '', busy: false };
/** The invitation is shown once the rule exists. @type {API['NewPerson'] | null} */
let invited = null;

/** @param {string} zone @param {{name: string, type: string}} set */
export function openRuleForm(zone, { name: owner, type }) {
  Object.assign(form, { zone, owner, type, who: newUser, name: '', scope: 'exact', types: type, error: '', busy: false });
  invited = null;
  showDialog(grantDialog);
  load();
}

/** Adds the user, and continues with the rule. */
const inviteUser = () =>
  submitAction({
    title: t.inviteNewUser,
    button: t.inviteAndGrant,
    method: 'POST',
    path: '/eider/v1/people',
    body: { name: form.name.trim(), role: 'rules' },
    done: async (/** @type {API['NewPerson']} */ user) => {
      invited = user;
      form.busy = true;
      showDialog(grantDialog);
      await load();
      form.who = `person ${user.name}`; // another attempt only adds the rule
      await submit();
    },
  });

function addRule() {
  const { zone, owner, scope, types, who } = form;
  const names = scope === 'any' ? scope : `${scope}:${owner}`;
  return submitAction({
    title: t.grantAccess,
    button: t.grantAccess,
    method: 'POST',
    path: '/eider/v1/rules',
    body: { zone, ...subjectField(who), allow: ['update'], owner: names, types: types ? [types] : [] },
    done: () => {
      announce(t.done);
      if (invited) showInvitation(invited);
    },
  });
}

/** @param {Event} [event] */
async function submit(event) {
  event?.preventDefault();
  Object.assign(form, { busy: true, error: '' });
  redraw();
  try {
    await (form.who === newUser ? inviteUser() : addRule());
  } catch (e) {
    form.error = /** @type {Error} */ (e).message;
  }
  form.busy = false;
  redraw();
}

/** Continues in the form that has all options of an access rule. */
const openAllOptions = () =>
  openForm('rules', { zone: withoutDot(form.zone), owner: withoutDot(form.owner), who: form.who, scope: form.scope, types: form.types });

const grantDialog = () =>
  dialog(
    t.grantAccess,
    { key: 'grant', focus: 'select' },
    h(
      'form.form',
      { onsubmit: submit },
      formSelect(form, 'who', t.grantWho, [[newUser, t.inviteNewUser], ...ruleSubjects()]),
      form.who === newUser && formField(form, 'name', t.nameOrEmail, t.inviteHow, { required: true }),
      formSelect(form, 'scope', t.grantNames, [
        ['exact', displayName(form.owner)],
        ['subtree', t.andBelow(displayName(form.owner))],
        ['any', t.allNamesIn(displayName(form.zone))],
      ]),
      formSelect(form, 'types', t.grantWhat, [
        [form.type, t.changeType(typeName(form.type))],
        ['', t.changeAllTypes],
      ]),
      !form.types && h('p.muted', { key: 'except' }, t.exceptTypes),
      readingNotice(form.who || 'person', displayName(form.zone), form.who.startsWith('token ') && form.scope === 'exact'),
      invited && !form.busy && h('p.muted', { key: 'invited' }, t.invitedWithoutRule(invited.name)),
      formFooter(form, form.who === newUser ? t.inviteAndGrant : t.grantAccess, {
        beside: h('button.quiet', { key: 'more', type: 'button', onclick: openAllOptions }, t.moreOptions),
      }),
    ),
  );
