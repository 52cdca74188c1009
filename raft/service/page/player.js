// Plays a recording: continuously, step by step, or from any moment.
import { byId, html, set, setText, show, svg } from './elements.js';
import { Frames } from './frames.js';
import { Lesson } from './lesson.js';
import { Pace } from './pace.js';
import { Recording, parseRecords } from './recording.js';
import { View } from './view.js';
import { clock } from './words.js';

const LEAD_MS = 1500;  // how long before a failure its story begins

export class Player {
  constructor(text) {
    this.recording = new Recording(parseRecords(text));
    this.speed = 1;
    this.frames = new Frames((now) => this.draw(now));
    const jump = (time) => this.seek(time);
    this.view = new View({ jump, changed: () => this.frames.request(true) });
    this.pace = new Pace(this.view.flights);
    this.box = byId('player');
    this.slider = this.box.querySelector('input');
    this.output = this.box.querySelector('output');
    show(this.box, true);
    this.nextPage = byId('next');
    const { next } = this.recording.records.find((record) => record.is === 'start') ?? {};
    if (next) {
      set(this.nextPage, 'href', `./${encodeURIComponent(next.path)}`);
      setText(this.nextPage, `Go on with ${next.title}`);
    }
    show(byId('latency'), this.recording.records.some((record) => record.is === 'gap'));
    set(this.slider, 'min', this.recording.beginning);
    set(this.slider, 'max', this.recording.duration);
    setText(this.box.querySelector('.duration'), `of ${clock(this.recording.duration)}`);
    this.listen();
    this.drawMarks();
    this.lesson = new Lesson(this.recording, jump);
    this.drawResult();
    addEventListener('hashchange', () => this.openLink());
    this.openLink();
  }

  // `#t=1234.5` is a link to that time. Without one, the recording plays from its beginning.
  openLink() {
    const time = new URLSearchParams(location.hash.slice(1)).get('t');
    this.seek(Number(time) || 0);
    if (time !== null || matchMedia('(prefers-reduced-motion: reduce)').matches) return;
    this.play(true);
    this.waitForReaders(performance.now());
  }

  // Why the recorded run failed, and a button that shows how it came to that.
  drawResult() {
    const { records, duration } = this.recording;
    const end = records.findLast((record) => record.is === 'end');
    const failure = records.find((record) => record.is === 'violation') ?? (end?.passed ? undefined : end);
    const box = byId('result');
    show(box, failure !== undefined || !end);
    if (!failure) {
      setText(box, `The recording ends early, after ${clock(duration)}: the recorded process was interrupted.`);
      return;
    }
    const button = html('button', { type: 'button', 'data-action': 'failure' }, 'Show how it happened');
    button.addEventListener('click', () => {
      this.seek(failure.t - LEAD_MS);
      this.play(true);
    });
    box.replaceChildren(`Failed after ${clock(failure.t)}: ${failure.text} `, button);
  }

  seek(time) {
    const possible = Math.min(Math.max(time, this.recording.beginning), this.recording.duration);
    this.show(this.recording.countAt(possible), possible);
  }

  // Shows the moment after the first `count` records.
  show(count, time = this.recording.times[count - 1] ?? 0) {
    this.count = count;
    this.time = time;
    this.cluster = this.recording.after(count);
    this.pace.clear(time);
    this.view.jump();
    this.frames.request(true);
  }

  step(forward) {
    this.play(false);
    const { recording } = this;
    const count = forward ? recording.stepAfter(this.count) : recording.stepBefore(this.count);
    if (count === undefined) return;
    if (forward) {
      this.view.jump();
      this.pace.skip(this.cluster, recording.records, this.count, count, performance.now());
      this.count = count;
      this.time = this.pace.time = recording.times[count - 1];
      this.frames.request(true);
    } else {
      this.show(count);
    }
    this.saveLink();
  }

  // Time stands still until people have read the explanation. `Next` goes on at once.
  waitForReaders(now) {
    this.readUntil = now + this.lesson.readingTime(this.cluster) / this.speed;
  }

  play(playing) {
    if (playing && this.count === this.recording.records.length) this.seek(0);
    this.playing = playing;
    this.lastFrame = undefined;
    this.readUntil = 0;
    setText(this.box.querySelector('[data-action=play]'), playing ? 'Pause' : 'Play');
    if (!playing) this.saveLink();
    this.frames.request(true);
  }

  saveLink() {
    history.replaceState(null, '', `#t=${this.time.toFixed(1)}`);
  }

  draw(now) {
    if (this.playing) this.advance(now);
    const moves = this.view.draw(this.cluster, this.time, now,
      this.playing && this.pace.waiting && now >= this.readUntil);
    this.lesson.draw(this.cluster);
    show(this.nextPage, Boolean(this.nextPage.href) && this.count === this.recording.records.length);
    if (this.slider !== document.activeElement || this.playing) this.slider.value = this.time;
    setText(this.output, clock(this.time));
    set(this.slider, 'aria-valuetext', clock(this.time));
    return this.playing || moves;
  }

  advance(now) {
    const { pace, recording } = this;
    const passed = Math.min(now - (this.lastFrame ?? now), 100);
    this.lastFrame = now;
    if (now < this.readUntil) return;
    const explained = this.lesson.begins.find((index) => index >= this.count) ?? Infinity;
    const until = Math.min(this.time + passed * this.speed, recording.duration, recording.times[explained] ?? Infinity);
    const to = Math.min(recording.countAt(until), explained + 1);
    this.count = pace.advance(this.cluster, recording.records, this.count, to, until, now);
    this.time = pace.time;
    if (this.count > explained) this.waitForReaders(now);
    if (this.count === recording.records.length) this.play(false);
  }

  listen() {
    const actions = { play: () => this.play(!this.playing), next: () => this.step(true),
      previous: () => this.step(false), link: () => this.copyLink() };
    for (const [name, action] of Object.entries(actions)) {
      this.box.querySelector(`[data-action=${name}]`).addEventListener('click', action);
    }
    this.slider.addEventListener('input', () => this.seek(Number(this.slider.value)));
    this.slider.addEventListener('change', () => this.saveLink());
    this.box.querySelector('select').addEventListener('change', (event) => {
      this.speed = this.pace.speed = Number(event.target.value);
    });
    addEventListener('keydown', (event) => this.press(event));
  }

  press(event) {
    const { key, target } = event;
    const typing = target.matches('select, input:not([type=range])');
    const action = { ' ': (player) => player.play(!player.playing), ArrowLeft: (player) => player.step(false),
      ArrowRight: (player) => player.step(true) }[key];
    if (!action || typing || event.ctrlKey || event.altKey || event.metaKey) return;
    if (key === ' ' && target.matches('button, summary')) return;  // presses that button
    event.preventDefault();
    action(this);
  }

  async copyLink() {
    this.saveLink();
    const button = this.box.querySelector('[data-action=link]');
    try {
      await navigator.clipboard.writeText(location.href);
      setText(button, 'Copied');
    } catch {
      setText(button, 'Copy the address above');  // the browser does not allow it here
    }
    setTimeout(() => setText(button, 'Copy link'), 2000);
  }

  // Faults, elections and violations, above the slider.
  drawMarks() {
    const shapes = { fault: 'h-3l3 6l3-6z', election: 'v9', violation: 'l4 4l-4 4l-4-4z' };
    const drawing = this.box.querySelector('svg');
    const draw = () => {
      const width = drawing.clientWidth - 16;  // the slider's handle never reaches the edge
      const { beginning, duration } = this.recording;
      const x = (time) => (8 + width * (time - beginning) / (duration - beginning || 1)).toFixed(1);
      drawing.replaceChildren(...Object.entries(shapes).map(([kind, shape]) => {
        const marks = this.recording.marks.filter((mark) => mark.kind === kind);
        return svg('path', { class: kind, d: marks.map(({ time }) => `M${x(time)} 1${shape}`).join('') });
      }));
    };
    new ResizeObserver(draw).observe(drawing);
  }
}
