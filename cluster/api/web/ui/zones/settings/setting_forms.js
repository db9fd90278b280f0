// The form of each zone setting. A form parses the text of a setting into a draft, edits the draft,
// and formats it again. The server validates the result.
import { keyChoices, zoneChoices, zoneField } from '../../shared/choices.js';
import {
  amountControl,
  controlRow,
  formatAmount,
  listControl,
  numberControl,
  parseDuration,
  selectControl,
  switchControl,
  textControl,
} from '../../shared/controls.js';
import { splitList } from '../../shared/dns.js';
import { t } from '../../shared/text.js';

/**
 * `parse` gets an empty text for a setting with its default value, and `format` returns one.
 * @typedef {{parse: (text: string) => any, format: (draft: any) => string, controls: (draft: any,
 *   title: string) => import('../../shared/dom.js').Kid[]}} SettingForm
 * @typedef {{address: string, port: string, key: string, tls: boolean, tlsName: string}} Server
 */

/**
 * The form of a setting that the cluster sets: a switch that removes it.
 * @param {(value: string) => string} label
 * @returns {SettingForm}
 */
const removalForm = (label) => ({
  parse: (value) => ({ value, attached: true }),
  format: (draft) => (draft.attached ? draft.value : ''),
  controls: (draft) => [switchControl(draft, 'attached', label(draft.value))],
});

/** @param {string[]} words */
const joinWords = (words) => words.filter(Boolean).join(',');

/** Parses [tls://]ADDR[@PORT][%KEY][#NAME]. @param {string} text @returns {Server} */
export function parseServer(text) {
  const [, tls, address = text, port = '', key = '', tlsName = ''] =
    /^(tls:\/\/)?([^@%#]*)(?:@([^%#]*))?(?:%([^#]*))?(?:#(.*))?$/.exec(text) ?? [];
  return { address, port, key, tls: Boolean(tls), tlsName };
}

/** @param {string} prefix @param {string} value */
const prefixed = (prefix, value) => value.trim() && prefix + value.trim();

/** @param {Server} server */
function formatServer(server) {
  const address = server.address.trim();
  if (!address) return '';

  const plain = address + prefixed('@', server.port) + prefixed('%', server.key);
  return server.tls ? `tls://${plain}${prefixed('#', server.tlsName)}` : plain;
}

/** @param {Server[]} servers */
export const formatServers = (servers) => joinWords(servers.map(formatServer));

/** @param {Server[]} servers @param {{key?: boolean, tls?: boolean}} has */
export const serverList = (servers, has, noun = t.server) =>
  listControl(servers, noun, parseServer(''), (s) => [
    textControl(s, 'address', t.ipAddress, { required: true }),
    numberControl(s, 'port', t.port, s.tls ? '853' : '53'),
    has.key && selectControl(s, 'key', t.tsigKey, Object.fromEntries(keyChoices(s.key))),
    has.tls && switchControl(s, 'tls', t.tls),
    s.tls && textControl(s, 'tlsName', t.tlsName, { placeholder: t.tlsUnverified }),
  ]);

/** @param {Record<string, string>} options the empty value is the default @param {string} [defaultWord] @returns {SettingForm} */
const choiceForm = (options, defaultWord) => ({
  parse: (text) => ({ value: text === defaultWord ? '' : text }),
  format: (draft) => draft.value,
  controls: (draft, title) => [selectControl(draft, 'value', title, options, true)],
});

/** @type {SettingForm} */
const primariesForm = {
  parse: (text) => splitList(text).map(parseServer),
  format: formatServers,
  controls: (servers) => [serverList(servers, { key: true, tls: true })],
};

/** The form of settings that this page does not know. @type {SettingForm} */
const textForm = {
  parse: (value) => ({ value }),
  format: (draft) => draft.value.trim(),
  controls: (draft) => [textControl(draft, 'value', t.settingValue)],
};

/** @type {SettingForm} */
const guardForm = {
  parse(text) {
    const required = text
      .split(',')
      .map((word) => word.trim().split(/\s+/))
      .filter((words) => words.length > 1);
    return {
      required: required.map(([name, types]) => ({ name, types: types.replaceAll('|', ' ') })),
      removals: /removals<(\d+)%/.exec(text)?.[1] ?? '',
    };
  },

  format: (draft) =>
    [
      ...draft.required.map(
        (/** @type {{name: string, types: string}} */ one) =>
          one.types.trim() && `${one.name.trim() || '@'} ${splitList(one.types.replaceAll('|', ' ')).join('|').toUpperCase()}`,
      ),
      draft.removals.trim() && `removals<${draft.removals.trim()}%`,
    ]
      .filter(Boolean)
      .join(', '),

  controls: (draft) => [
    listControl(draft.required, t.requiredRecord, { name: '', types: '' }, (one) => [
      textControl(one, 'name', t.colName, { placeholder: '@' }),
      textControl(one, 'types', t.requiredTypes, { placeholder: 'A AAAA', required: true }),
    ]),
    textControl(draft, 'removals', t.removalLimit, { pattern: '\\d*', title: t.wholeNumber, placeholder: t.noLimit }),
  ],
};

/** @type {SettingForm} */
const journalForm = {
  parse(text) {
    const { count = '', age = '', bytes = '' } = Object.fromEntries(splitList(text).map((word) => word.split(':')));
    return { count, age: parseDuration(age, 'd'), bytes: { n: bytes.replace(/[kM]$/, ''), unit: bytes ? bytes.replace(/^\d+/, '') : 'M' } };
  },

  format: (draft) =>
    joinWords([prefixed('count:', draft.count), prefixed('age:', formatAmount(draft.age)), prefixed('bytes:', formatAmount(draft.bytes))]),

  controls: (draft) => [
    controlRow(
      'limits',
      numberControl(draft, 'count', t.journalCount),
      amountControl(draft, 'age', t.journalAge, t.timeUnits),
      amountControl(draft, 'bytes', t.journalSize, t.sizeUnits),
    ),
  ],
};

/** @type {SettingForm} */
const notifyForm = {
  parse: (text) => ({
    mode: text === 'off' ? 'off' : text.startsWith('only:') ? 'only' : '',
    servers: splitList(text.replace(/^(off$|only:)/, '')).map(parseServer),
  }),
  format: ({ mode, servers }) =>
    mode === '' ? formatServers(servers) : (mode === 'only' && prefixed('only:', formatServers(servers))) || 'off',
  controls: (draft, title) => [
    selectControl(draft, 'mode', title, t.notifyOptions, true),
    draft.mode !== 'off' && serverList(draft.servers, { key: true }),
  ],
};

/** @type {SettingForm} */
const parentForm = {
  parse: (text) =>
    text in t.parentOptions ? { mode: text, servers: [parseServer('')] } : { mode: 'servers', servers: splitList(text).map(parseServer) },
  format: ({ mode, servers }) => (mode === 'servers' ? formatServers(servers) : mode),
  controls: (draft, title) => [
    selectControl(draft, 'mode', title, t.parentOptions, true),
    draft.mode === 'servers' && serverList(draft.servers, {}),
  ],
};

/** @type {SettingForm} */
const memberForm = {
  parse: (text) => ({ catalog: text.replace(/,.*/s, ''), group: text.replace(/^[^,]*,?/, '') }),
  format: ({ catalog, group }) => catalog.trim() && joinWords([catalog.trim(), group.trim()]),
  controls: (draft) => [
    controlRow('member', textControl(draft, 'catalog', t.catalogZone, zoneField), textControl(draft, 'group', t.catalogGroup)),
    zoneChoices(draft.catalog),
  ],
};

/** In the order of the page. @type {Record<string, SettingForm>} */
export const settingForms = {
  reverse: choiceForm(t.reverseOptions, 'off'),
  guard: guardForm,
  serial: choiceForm(t.serialOptions, 'increment'),
  journal: journalForm,
  notify: notifyForm,
  primaries: primariesForm,
  'dnssec-validation': choiceForm(t.validationOptions, 'off'),
  parent: parentForm,
  zonemd: choiceForm(t.zonemdOptions, 'off'),
  catalog: choiceForm(t.catalogOptions),
  member: memberForm,
  feed: choiceForm(t.feedOptions),
  template: primariesForm,
  from: removalForm(t.managedBy),
  'used-serial': removalForm(t.warnUpToSerial),
};

/** Whether the cluster sets a setting, and users can only remove it. @param {string} key */
export const isOnlyRemovable = (key) => key === 'from' || key === 'used-serial';

/** @param {string} key of a setting */
export const formOf = (key) => settingForms[key] ?? textForm;
