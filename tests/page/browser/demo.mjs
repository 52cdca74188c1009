// Runs the program CORACLE, an environment variable.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

export function coracle(...args) {
  return execFileSync(process.env.CORACLE, args, { encoding: 'utf8' });
}

// A `coracle demo`. Its `link` opens the page; `addresses` are those of its servers.
export class Demo {
  static start(...options) {
    return Demo.of(process.env.CORACLE, ...options);
  }

  static async of(program, ...options) {
    const demo = new Demo();
    demo.process = spawn(program, ['demo', ...options], { stdio: ['pipe', 'pipe', 'inherit'] });
    let text = '';
    for await (const line of createInterface({ input: demo.process.stdout })) {
      text += `${line}\n`;
      if (line.startsWith('Commands: ')) break;
    }
    demo.link = /http:\S+/.exec(text)?.[0];
    if (!demo.link) throw new Error('the demo ended without printing a link');
    demo.addresses = [...text.matchAll(/address=(\S+)/g)].map((match) => match[1]);
    demo.process.stdout.resume();  // nobody reads its log, and it must not wait for that
    return demo;
  }

  // The answer to a command, which can also be typed in the demo's terminal.
  async command(text) {
    const { href, hash } = new URL(this.link);
    const token = new URLSearchParams(hash.slice(1)).get('token');
    const answer = await fetch(new URL('command', href),
      { method: 'POST', body: text, headers: { Authorization: `Bearer ${token}` } });
    return answer.text();
  }

  // What each server's process says about itself, such as { node: '1', pid: '123', state: 'up' }.
  async status() {
    const lines = (await this.command('status')).trim().split('\n');
    return lines.map((line) => Object.fromEntries(line.split(' ').map((field) => field.split('='))));
  }

  async stop() {
    const ended = once(this.process, 'exit');
    this.process.stdin.end('quit\n');
    await ended;
  }
}
