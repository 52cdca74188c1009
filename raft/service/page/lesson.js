// The recorded script, beside the animation: the current line, and the comment that explains it.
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
  let before;
  records.forEach(({ is, number }, index) => {
    if (is !== 'line') return;
    const text = explanationOf(lines, number);
    if (text !== before) indexes.push(index);
    before = text;
  });
  return indexes;
}

// For how long the recording waits while people read a new explanation.
const LETTER_MS = 25;  // for each letter

export class Lesson {
  constructor({ records }, jump) {
    const script = records.find((record) => record.is === 'start')?.script;
    this.lines = script?.trimEnd().split('\n') ?? [];
    show(byId('lesson'), this.lines.length > 0);
    document.body.classList.toggle('plain', this.lines.length === 0);
    const starts = new Map();  // when each line was reached
    for (const { is, number, t } of records) {
      if (is === 'line' && !starts.has(number)) starts.set(number, t);
    }
    this.begins = newExplanations(records, this.lines);
    this.rows = this.lines.map((text, i) => this.makeRow(text, starts.get(i + 1), jump));
    this.box = byId('script');
    this.box.firstElementChild.append(...this.rows);
  }

  // How long people need for the explanation of the current line, in ms.
  readingTime({ line }) {
    return LETTER_MS * explanationOf(this.lines, line ?? 1).length;
  }

  makeRow(text, time, jump) {
    if (time === undefined) return html('li', { class: text.startsWith('#') ? 'comment' : '' }, text);
    const button = html('button', { type: 'button' }, text);
    button.addEventListener('click', () => jump(time));
    return html('li', {}, button);
  }

  draw({ line }) {
    if (line === this.line && this.drawn) return;
    this.drawn = true;
    set(this.rows[this.line - 1] ?? this.box, 'aria-current', false);
    this.line = line;
    setText(byId('explanation'), explanationOf(this.lines, line ?? 1));
    const row = this.rows[line - 1];
    if (!row) return;
    set(row, 'aria-current', 'step');
    const middle = row.offsetTop - (this.box.clientHeight - row.offsetHeight) / 2;
    this.box.scrollTop = middle;
  }
}
