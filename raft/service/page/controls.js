// Buttons, sliders and a console for the demo. All of them send the commands that can also be typed
// in its terminal, and the page shows them: so people learn the commands by the way.
import { byId, set, setText, show } from './elements.js';

// Among these are the ranges of the Raft paper's Figure 16.
const SHORTEST = [12, 25, 50, 100, 150, 200, 300, 500];
const LONGEST = [24, 50, 100, 155, 175, 200, 300, 400, 600, 1000];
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
    this.prepareConsole(this.box.querySelector('form'));
    this.prepareTimeouts(byId('timeouts'));
  }

  async run(text) {
    const answer = await this.send(text);
    show(byId('answer'), true);
    setText(byId('answer'), `${text}: ${answer}`);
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
    set(shortest, 'max', SHORTEST.length - 1);
    set(longest, 'max', LONGEST.length - 1);
    const read = () => [SHORTEST[shortest.value], LONGEST[longest.value]];
    this.writeTimeouts = ([low, high]) => {
      shortest.value = nearest(SHORTEST, low);
      longest.value = nearest(LONGEST, high);
      tell();
    };
    const tell = () => {
      const texts = read().map((ms) => `${ms} ms`);
      form.querySelectorAll('output').forEach((output, i) => setText(output, texts[i]));
      set(shortest, 'aria-valuetext', texts[0]);
      set(longest, 'aria-valuetext', texts[1]);
    };
    // The longest is always longer than the shortest.
    shortest.addEventListener('input', () => {
      while (read()[0] >= read()[1]) longest.value++;
      tell();
    });
    longest.addEventListener('input', () => {
      while (read()[0] >= read()[1]) shortest.value--;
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
      for (const part of [this.box, byId('timeouts')]) show(part, allowed);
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

function nearest(values, wanted) {
  const distances = values.map((value) => Math.abs(Math.log(value / wanted)));
  return distances.indexOf(Math.min(...distances));
}
