// JSON whose integers keep all their digits. Node.js 20 shows neither a reviver nor a replacer the
// text of a number, so such an integer passes through as a string with a mark that nobody can guess.

/** @typedef {(bytes: number) => string} RandomHex */

/**
 * @param {string} text
 * @param {RandomHex} randomHex
 * @returns {any}
 */
export function parseJson(text, randomHex) {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  let mark = '';
  let isInString = false;
  const marked = text.replace(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
    if (token === '"') isInString = !isInString;
    if (isInString || !/^-?\d+$/.test(token) || Number.isSafeInteger(Number(token))) return token;
    mark ||= randomHex(16);
    return `"${mark}${token}"`;
  });
  if (!mark) return JSON.parse(text);
  return JSON.parse(marked, (_, value) => (
    typeof value === 'string' && value.startsWith(mark) ? BigInt(value.slice(mark.length)) : value));
}

/**
 * Also takes what JSON.stringify() would silently turn into `{}`, and refuses what it would turn
 * into `null`.
 * @param {object} fields
 * @param {RandomHex} randomHex
 * @returns {string}
 */
export function printJson(fields, randomHex) {
  let mark = '';
  const text = JSON.stringify(fields, (name, value) => {
    if (typeof value === 'bigint') return `${mark ||= randomHex(16)}${value}`;
    if (typeof value === 'number' && !Number.isFinite(value)) {
      throw new TypeError(`JSON has no ${value}, as in the field ${JSON.stringify(name)}`);
    }
    if (value instanceof Map) return Object.fromEntries(value);
    return value instanceof Set ? [...value] : value;
  });
  return mark ? text.replace(new RegExp(`"${mark}(-?\\d+)"`, 'g'), '$1') : text;
}
