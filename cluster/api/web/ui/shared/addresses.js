// IP addresses in record data. They are compared as addresses: 192.0.2.1 is no part of 192.0.2.10,
// and 2001:DB8:0::1 equals 2001:db8::1.

const v4 = /^(25[0-5]|2[0-4]\d|1?\d?\d)(\.(25[0-5]|2[0-4]\d|1?\d?\d)){3}$/;

/** Words that may be addresses, also in SPF policies, pools and address hints. */
const v4Words = /(?<![\w.-])\d+(?:\.\d+){3}(?![\w-]|\.\w)/g;
const v6Words = /(?<=^|[^\w:.]|\bip6:)[\da-f]*:[\da-f:]+(?:\.\d+){0,3}(?![\w:])/gi;

/** The canonical form of an address; empty for other text. @param {string} text */
export function canonicalAddress(text) {
  if (v4.test(text)) return text;
  const url = `http://[${text}]/`;
  return /^[\da-f:.]+$/i.test(text) && URL.canParse(url) ? new URL(url).hostname.slice(1, -1) : '';
}

/** @param {string} data @param {string} address canonical */
export const hasAddress = (data, address) =>
  (data.match(address.includes(':') ? v6Words : v4Words) ?? []).some((word) => canonicalAddress(word) === address);

/** Whether a name has whole labels that look like the address, as in ip6.arpa. @param {string} name @param {string} address */
export const hasAddressLabels = (name, address) => `.${name}.`.includes(`.${address}.`);
