// Buttons, sliders and a console for the demo. All of them send the commands that can also be typed
// in its terminal, and the page shows them: so people learn the commands by the way.
import { byId, set, setText, show } from './elements.js';
import { count, plural, setting } from './words.js';

// Among these are the ranges of the Raft paper's Figure 16.
const SHORTEST = [12, 25, 50, 100, 150, 200, 300, 500];
const LONGEST = [24, 50, 100, 155, 175, 200, 300, 400, 600, 1000];
const TRIALS = 100;
const ANSWERS_MAX = 20000;  // characters

export class Controls {
  // `send(text)` returns a promise of the answer.
  constructor(send) {
    this.send = send;
    this.box = byId('console');
    this.log = this.box.querySelector('pre');
    this.typed = [];
    for (const button of document.querySelectorAll('[data-command]')) {
      button.addEventListener('click', () => this.run(button.dataset.command));
    }
    byId('trials').addEventListener('click', ({ detail: clicks }) => clicks > 1 || this.runOrStopTrials());
    this.prepareConsole(this.box.querySelector('form'));
    this.prepareTimeouts(byId('timeouts'));
  }

  async run(text) {
    const answer = await this.send(text);
    show(byId('answer'), true);
    setText(byId('answer'), `${text}: ${answer}`);
  }

  // The record `trials` tells how they go on. Any other answer comes from elsewhere.
  async runOrStopTrials() {
    const answer = await this.send(this.trialsRun ? 'trials stop' : `trials ${TRIALS}`);
    if (!/trials/.test(answer)) setText(byId('trials-state'), answer);
  }

  drawTrials({ running, done, count: wanted, why }) {
    this.trialsRun = running;
    setText(byId('trials'), running ? 'Stop the trials' : `Run ${TRIALS} trials`);
    const progress = `${count(done)} of ${plural(wanted, 'trial')} done`;
    setText(byId('trials-state'), running ? `Running: ${progress}.` : `${progress}${why ? ` (${why})` : ''}.`);
  }

  async type(text) {
    this.write(`> ${text}\n`);
    this.write(`${await this.send(text)}\n`);
  }

  write(text) {
    this.log.append(text);
    if (this.log.textContent.length > ANSWERS_MAX) {
      setText(this.log, this.log.textContent.slice(-ANSWERS_MAX / 2));
    }
    this.log.scrollTop = this.log.scrollHeight;
  }

  prepareConsole(form) {
    const input = form.elements.command;
    form.addEventListener('submit', (event) => {
      event.preventDefault();
      const text = input.value.trim();
      if (!text) return;
      this.typed.push(text);
      this.place = this.typed.length;
      input.value = '';
      this.type(text);
    });
    input.addEventListener('keydown', (event) => {
      const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
      if (!step || !this.typed.length) return;
      event.preventDefault();
      this.place = Math.min(Math.max(this.place + step, 0), this.typed.length);
      input.value = this.typed[this.place] ?? '';
    });
  }

  prepareTimeouts(form) {
    const { shortest, longest } = form.elements;
    let [lows, highs] = [SHORTEST, LONGEST];
    const read = () => [lows[shortest.value], highs[longest.value]];
    this.writeTimeouts = ([low, high]) => {
      [lows, highs] = [including(SHORTEST, low), including(LONGEST, high)];
      Object.assign(shortest, { max: lows.length - 1, value: lows.indexOf(low) });
      Object.assign(longest, { max: highs.length - 1, value: highs.indexOf(high) });
      tell();
    };
    const tell = () => {
      const texts = read().map((ms) => `${ms >= 100 ? count(ms) : setting(ms)} ms`);
      form.querySelectorAll('output').forEach((output, i) => setText(output, texts[i]));
      set(shortest, 'aria-valuetext', texts[0]);
      set(longest, 'aria-valuetext', texts[1]);
    };
    // The longest is always longer than the shortest.
    shortest.addEventListener('input', () => {
      while (read()[0] >= read()[1] && longest.value < highs.length - 1) longest.value++;
      tell();
    });
    longest.addEventListener('input', () => {
      while (read()[0] >= read()[1] && shortest.value > 0) shortest.value--;
      tell();
    });
    form.addEventListener('submit', (event) => {
      event.preventDefault();
      this.run(`timing ${read().map((ms) => `${ms}ms`).join('-')}`);
    });
  }

  draw(cluster) {
    const allowed = Boolean(cluster.about.controls);
    if (allowed !== this.allowed) {
      this.allowed = allowed;
      for (const part of [this.box, byId('timeouts'), byId('trials')]) show(part, allowed);
      for (const button of document.querySelectorAll('[data-command]')) show(button, allowed);
    }
    set(byId('load'), 'data-command', cluster.hasLoad ? 'load off' : 'load on');
    setText(byId('load'), cluster.hasLoad ? 'Stop the load' : 'Start a steady load');
    if (cluster.timing !== this.timing) {
      this.timing = cluster.timing;
      this.writeTimeouts([cluster.timing.shortest, cluster.timing.longest]);
    }
  }
}

function including(values, value) {
  return [...new Set([...values, value])].sort((a, b) => a - b);
}
