// What a live page has seen, so that it can be replayed and saved.
const PAST_MAX = 40_000;  // records: several minutes
const OLD_FACTS_MAX = 4000;

export class Past {
  constructor(start, limit = PAST_MAX) {
    this.start = start;
    this.limit = limit;
    this.before = [];  // what has led to the first moment
    this.records = [];
  }

  // The first batch also tells what happened before the page was opened.
  add(batch) {
    const known = this.repeats ? this.records.at(-1)?.t ?? this.beginning : -Infinity;
    this.repeats = false;
    this.records.push(...batch.filter(({ t }) => !(t <= known)));
    if (this.beginning === undefined) this.forget(batch.length);
    else if (this.records.length > this.limit) this.forget(this.limit / 2);
  }

  // The page has connected again, and hears some of it once more.
  resume() {
    this.repeats = true;
  }

  forget(count) {
    const old = this.records.splice(0, count);
    this.beginning = old.at(-1)?.t;
    const latest = new Map();
    const facts = [];
    for (const record of [...this.before, ...old]) {
      const key = `${record.is} ${record.id} ${record.from} ${record.to}`;
      if (['gap', 'first_commit', 'note'].includes(record.is)) facts.push(record);
      else if (!['message', 'client'].includes(record.is)) latest.set(key, { ...latest.get(key), ...record });
    }
    this.before = [...latest.values(), ...facts.slice(-OLD_FACTS_MAX)];
  }

  // As a recording has them.
  recorded() {
    return [{ is: 'start', t: this.beginning ?? 0, title: this.start.title, sampled: true, accounts: this.start.accounts }, ...this.before, ...this.records,
      { is: 'end', t: this.records.at(-1)?.t, passed: true }];
  }

  // A page that replays it, like those of replay_page(). `blank` is this one, before it has shown anything.
  page(blank, records = this.recorded()) {
    const known = new Map();
    const changes = (record) => Object.fromEntries(Object.entries(record).filter(([name, value]) => {
      const [key, text] = [`${record.id} ${name}`, JSON.stringify(value)];
      return ['is', 't', 'id'].includes(name) || (known.get(key) !== text && known.set(key, text));
    }));
    const lines = records.map((record) => JSON.stringify(record.is === 'server' ? changes(record) : record));
    return `<!doctype html>\n${blank.slice(0, blank.lastIndexOf('</body>'))}<script type="application/json" id="recording">\n` +
      `${lines.join('\n').replaceAll('<', '\\u003c')}\n`;
  }
}
