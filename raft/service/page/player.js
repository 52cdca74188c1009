// Plays a recording: continuously, step by step, or from any moment.
import { byId, html, set, setText, show, svg } from './elements.js';
import { Frames } from './frames.js';
import { Lesson } from './lesson.js';
import { showMeasured } from './measured.js';
import { Pace } from './pace.js';
import { Recording, parseRecords } from './recording.js';
import { View } from './view.js';
import { clock } from './words.js';

const LEAD_MS = 1500;  // how long before a failure its story begins

// Starts the page of a recording.
export function replay(text) {
  const frames = new Frames((now) => player.draw(now));
  const view = new View({ jump: (time) => player.seek(time), changed: () => frames.request(true) });
  const player = new Player(view, frames);
  const records = parseRecords(text);
  const { next, index, remembered, measured, notes = [] } = records.find((record) => record.is === 'start') ?? {};
  document.body.classList.toggle('remembered', Boolean(remembered));
  if (remembered) setText(byId('lesson-title'), 'The leader changes');
  byId('notes').append(...notes.map((note) => html('p', {}, note)));
  show(byId('notes'), notes.length > 0);
  if (index) {
    set(byId('lessons'), 'href', './index.html');
    set(byId('lessons'), 'target', false);
    setText(byId('lessons'), 'All lessons');
    show(byId('lessons'), true);
  }
  if (measured) showMeasured(byId('measured'), measured);
  if (next) {
    set(byId('next'), 'href', `./${encodeURIComponent(next.path)}`);
    setText(byId('next'), `Go on with ${next.title}`);
  }
  player.open(records);
  player.drawResult();
  addEventListener('hashchange', () => player.openLink());
  player.openLink();
}

export class Player {
  // A live page has no recording until somebody uses a control. Then `live.past()` returns one, and the time that
  // the page shows; `live.save()` saves it.
  constructor(view, frames, live) {
    Object.assign(this, { view, frames, live, speed: 1, pace: new Pace(view.flights), box: byId('player') });
    this.slider = this.box.querySelector('input');
    this.output = this.box.querySelector('output');
    show(this.button(live ? 'save' : 'link'), true);
    this.listen();
    new ResizeObserver(() => this.drawMarks()).observe(this.box.querySelector('svg'));
    if (live) this.close();
  }

  button(action) {
    return this.box.querySelector(`[data-action=${action}]`);
  }

  open(records) {
    this.recording = new Recording(records);
    this.lesson = new Lesson(this.recording, (time) => this.seek(time));
    show(this.button('paragraph'), this.lesson.begins.length > 0);
    this.drawRange(this.recording.beginning, this.recording.duration);
  }

  // Stops the picture of a live page; its cluster goes on.
  freeze() {
    if (this.recording) return;
    const { records, time } = this.live.past();
    this.open(records);
    this.seek(time);
    this.slider.value = this.time;  // a key may come before the next frame
    this.play(false);
  }

  // Adds what a live page has seen meanwhile. Returns false if that is only a moment.
  catchUp() {
    const { records, time } = this.live?.past() ?? {};
    if (!(time > this.time + LEAD_MS)) return false;
    this.open(records);
    this.seek(this.time);
    return true;
  }

  close() {
    if (document.activeElement === this.button('live')) this.button('play').focus();
    this.recording = undefined;
    this.playing = true;
    this.drawRange(0, 1);
    this.slider.value = 1;
    this.drawPresent();
    setText(this.button('play'), 'Pause view');
    this.view.jump();
    this.frames.request(true);
  }

  drawPresent() {
    if (this.recording) return;
    const word = this.view.isOld ? 'old' : 'live';
    set(this.slider, 'aria-valuetext', word);
    setText(this.output, word);
  }

  drawRange(min, max) {
    Object.assign(this.slider, { min, max });
    setText(this.box.querySelector('.duration'), this.recording ? `of ${clock(max)}` : '');
    show(this.button('live'), Boolean(this.live));
    this.box.querySelector('select').disabled = this.button('next').disabled = this.button('live').disabled = !this.recording;
    this.drawMarks();
  }

  // `#t=1234.5` is a link to that time; `n` counts records, where the time is not enough.
  // Without one, the recording plays from its beginning.
  openLink() {
    const link = new URLSearchParams(location.hash.slice(1));
    const [time, count] = [link.get('t'), Number(link.get('n'))];
    if (this.recording.records[count - 1]) this.show(count);
    else this.seek(Number(time) || 0);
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

  step(forward, toParagraph = false) {
    this.freeze();
    this.play(false);
    if (forward && !(this.recording.stepAfter(this.count) < this.recording.records.length)) this.catchUp();
    const { recording } = this;
    const paragraph = this.lesson.begins.find((index) => index >= this.count) ?? recording.records.length - 1;
    const count = toParagraph ? paragraph + 1 : forward ? recording.stepAfter(this.count) : recording.stepBefore(this.count) ??
      Math.min(this.count, recording.countAt(recording.beginning));
    if (count === undefined) return;
    if (forward && !toParagraph) {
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

  // Time stands still until people have read the explanation. `Continue` goes on at once.
  waitForReaders(now) {
    this.view.jump();
    this.readUntil = now + this.lesson.readingTime(this.cluster) / this.speed;
  }

  play(playing) {
    this.freeze();
    if (playing && !this.live && this.count === this.recording.records.length) this.seek(0);
    this.playing = playing;
    this.lastFrame = undefined;
    this.readUntil = 0;
    setText(this.button('play'), playing ? 'Pause' : 'Play');
    if (!playing) this.saveLink();
    this.frames.request(true);
  }

  saveLink() {
    if (this.live) return;  // its link has the token
    const time = this.time.toFixed(1);
    history.replaceState(null, '', `#t=${time}${this.recording.countAt(Number(time)) === this.count ? '' : `&n=${this.count}`}`);
  }

  draw(now) {
    if (this.playing) this.advance(now);
    if (!this.recording) return true;
    if (!this.live) {
      show(byId('latency'), Boolean(this.cluster.gaps));
      show(byId('client'), Boolean(this.cluster.request));
    }
    const moves = this.view.draw(this.cluster, this.time, now,
      this.playing && this.pace.waiting && now >= this.readUntil);
    this.lesson.draw(this.cluster);
    show(byId('next'), Boolean(byId('next').href) && this.count > (this.lesson.begins.at(-1) ?? this.recording.records.length - 1));
    this.button('paragraph').disabled = byId('next').hidden && this.count > this.lesson.begins.at(-1);
    this.slider.value = this.time;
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
    if (this.count < recording.records.length || this.catchUp()) return;
    if (this.live) this.close();
    else this.play(false);
  }

  listen() {
    const actions = { play: () => this.play(!this.playing), next: () => this.step(true),
      previous: () => this.step(false), link: () => this.copyLink(),
      paragraph: () => (byId('next').hidden ? this.step(true, true) : byId('next').click()),
      live: () => this.close(), save: () => this.live.save() };
    for (const [name, action] of Object.entries(actions)) {
      this.button(name).addEventListener('click', action);
    }
    this.slider.addEventListener('input', () => {
      const [value, wasLive] = [Number(this.slider.value), !this.recording];
      this.freeze();
      const { beginning, duration } = this.recording;
      this.seek(this.slider.value = wasLive ? beginning + value * (duration - beginning) : value);
    });
    this.slider.addEventListener('change', () => this.saveLink());
    this.box.querySelector('select').addEventListener('change', (event) => {
      const [before, now] = [this.speed, performance.now()];
      this.speed = this.pace.speed = Number(event.target.value);
      if (this.readUntil > now) this.readUntil = now + (this.readUntil - now) * before / this.speed;
    });
    addEventListener('keydown', (event) => this.press(event));
  }

  press(event) {
    const { key, target } = event;
    const typing = target.matches('select, input:not([type=range])');
    const action = { ' ': (player) => player.play(!player.playing), ArrowLeft: (player) => player.step(false),
      ArrowRight: (player) => player.step(true) }[key];
    if (!action || typing || event.ctrlKey || event.altKey || event.metaKey) return;
    if (!this.recording && !this.box.contains(target)) return;
    if (key === ' ' && target.matches('button, summary')) return;  // presses that button
    event.preventDefault();
    action(this);
  }

  async copyLink() {
    this.saveLink();
    const button = this.button('link');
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
    if (!this.recording) return drawing.replaceChildren();
    const width = drawing.clientWidth - 16;  // the slider's handle never reaches the edge
    const { beginning, duration } = this.recording;
    const x = (time) => (8 + width * (time - beginning) / (duration - beginning || 1)).toFixed(1);
    return drawing.replaceChildren(...Object.entries(shapes).map(([kind, shape]) => {
      const marks = this.recording.marks.filter((mark) => mark.kind === kind);
      return svg('path', { class: kind, d: marks.map(({ time }) => `M${x(time)} 1${shape}`).join('') });
    }));
  }
}
