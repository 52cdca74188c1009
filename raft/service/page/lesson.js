// The recorded script, beside the animation: the current line, and the comments that explain it. A comment
// appears when the first statement below it has ended, so that people see what it is about.
import { byId, html, set, setText, show } from './elements.js';

// The comment above line `number` (the first is 1), without its # signs. Lines share the comment
// above their first one.
export function explanationOf(lines, number) {
  let end = Math.min(number, lines.length);
  while (end > 0 && !lines[end - 1].startsWith('#')) end--;
  while (end > 0 && lines[end]?.startsWith('#')) end++;
  let start = end;
  while (start > 0 && lines[start - 1].startsWith('#')) start--;
  return lines.slice(start, end).map((line) => line.replace(/^#+ ?/, '')).join(' ');
}

// The indexes of the records with which another explanation begins.
export function newExplanations(records, lines) {
  const indexes = [];
  let before = explanationOf(lines, 1);
  let current = 1;
  records.forEach(({ is, number }, index) => {
    if (is !== 'line' && is !== 'end') return;
    const text = explanationOf(lines, current);
    current = number;
    if (text !== before) indexes.push(index);
    before = text;
  });
  return indexes;
}

// For how long the recording waits while people read a new explanation.
const LETTER_MS = 40;  // for each letter

export class Lesson {
  constructor({ records }, jump) {
    const script = records.find((record) => record.is === 'start')?.script;
    this.lines = script?.trimEnd().split('\n') ?? [];
    show(byId('lesson'), this.lines.length > 0);
    const texts = this.lines.map((line, i) => (line.startsWith('#') ? explanationOf(this.lines, i + 1) : ''));
    const longest = texts.reduce((a, b) => (b.length > a.length ? b : a), '');
    show(byId('story'), longest !== '');
    set(byId('story'), 'data-longest', longest);
    document.body.classList.toggle('plain', longest === '');
    const starts = new Map();  // when each line was reached
    for (const { is, number, t } of records) {
      if (is === 'line' && !starts.has(number)) starts.set(number, t);
    }
    this.begins = newExplanations(records, this.lines);
    this.rows = this.lines.map((text, i) => this.makeRow(text, starts.get(i + 1), jump));
    this.box = byId('script');
    this.box.firstElementChild.append(...this.rows.filter(Boolean));
  }

  // How long people need for the explanation of the current line, in ms.
  readingTime({ done }) {
    return LETTER_MS * explanationOf(this.lines, done ?? 1).length;
  }

  makeRow(text, time, jump) {
    if (!text.trim() || text.startsWith('#')) return undefined;
    if (time === undefined) return html('li', {}, text);
    const button = html('button', { type: 'button' }, text);
    button.addEventListener('click', () => jump(time));
    return html('li', {}, button);
  }

  draw({ line, done }) {
    if (line === this.line && done === this.done && this.drawn) return;
    this.drawn = true;
    set(this.rows[this.line - 1] ?? this.box, 'aria-current', false);
    this.line = line;
    this.done = done;
    setText(byId('explanation'), explanationOf(this.lines, done ?? 1));
    const row = this.rows[line - 1];
    if (!row) return;
    set(row, 'aria-current', 'step');
    const middle = row.offsetTop - (this.box.clientHeight - row.offsetHeight) / 2;
    this.box.scrollTop = this.rows.find((each) => each?.offsetTop >= middle).offsetTop;
  }
}
