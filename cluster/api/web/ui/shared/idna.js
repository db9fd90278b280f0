// Conversion between Unicode and DNS notation: punycode for names (RFC 5891) and \195\188 escapes
// for text in zone files.

/** Converts a name to punycode. Labels that the browser rejects are not changed. @param {string} name */
export const toASCII = (name) =>
  name
    .split(/[.\u3002]/)
    .map((label) => {
      if (/^[\0-\x7f]*$/.test(label)) return label;
      try {
        return new URL(`http://${label}.example/`).hostname.split('.')[0];
      } catch {
        return label;
      }
    })
    .join('.');

/** Decodes the punycode labels of a name. @param {string} name */
export const toUnicode = (name) =>
  name
    .split('.')
    .map((label) => (/^xn--/i.test(label) ? decodePunycode(label) : label))
    .join('.');

/** The punycode name if it differs from the Unicode name, else empty. @param {string} name */
export const asciiIfDifferent = (name) => (toUnicode(name) === name ? '' : name);

const [base, most, skew, damp, first, start] = [36, 26, 38, 700, 72, 128]; // RFC 3492 section 5

/** Decodes a punycode label (RFC 3492 section 6.2). Invalid labels are not changed. @param {string} label */
function decodePunycode(label) {
  const text = label.slice(4);
  const cut = text.lastIndexOf('-');
  const out = [...text.slice(0, Math.max(cut, 0))].map((c) => c.charCodeAt(0));

  let [n, i, bias] = [start, 0, first];
  for (let at = cut + 1; at < text.length;) {
    const before = i;
    for (let weight = 1, k = base; ; k += base) {
      const digit = '0123456789abcdefghijklmnopqrstuvwxyz'.indexOf((text[at++] ?? '?').toLowerCase());
      if (digit < 0) return label;
      const value = digit < 10 ? digit + 26 : digit - 10;
      i += value * weight;
      const limit = Math.min(Math.max(k - bias, 1), most);
      if (value < limit) break;
      weight *= base - limit;
    }

    const size = out.length + 1;
    bias = adaptBias(i - before, size, before === 0);

    n += Math.floor(i / size);
    i %= size;
    if (n > 0x10ffff) return label;
    out.splice(i++, 0, n);
  }

  const decoded = String.fromCodePoint(...out);
  // Only decode labels that encode back to the same text.
  return /[\p{C}\p{Z}]/u.test(decoded) || toASCII(decoded) !== label.toLowerCase() ? label : decoded;
}

/** The bias adaptation of RFC 3492 section 6.1. @param {number} distance @param {number} size @param {boolean} isFirst */
function adaptBias(distance, size, isFirst) {
  let delta = Math.floor(distance / (isFirst ? damp : 2));
  delta += Math.floor(delta / size);

  let k = 0;
  for (; delta > ((base - 1) * most) / 2; k += base) delta = Math.floor(delta / (base - 1));
  return k + Math.floor((base * delta) / (delta + skew));
}

/** Decodes escaped bytes that are valid UTF-8. @param {string} data */
export const unescapeBytes = (data) =>
  data.replace(/\\\\|(?:\\(?:12[89]|1[3-9]\d|2[0-4]\d|25[0-5]))+/g, (run) => {
    if (run === '\\\\') return run;
    try {
      const text = new TextDecoder('utf-8', { fatal: true }).decode(Uint8Array.from(run.slice(1).split('\\'), Number));
      return /\p{C}/u.test(text) ? run : text;
    } catch {
      return run;
    }
  });
