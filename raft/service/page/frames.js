// Draws while something moves, and otherwise only when something has changed. Each frame costs
// power, so there are at most 30 per second, and few while the cluster is idle.

const MOVING_MS = 33;
const QUIET_MS = 250;  // heartbeats alone are no reason to hurry

export class Frames {
  // `draw(now)` returns whether something is still moving.
  constructor(draw) {
    this.draw = draw;
    this.moving = false;
    this.timer = undefined;
  }

  // Something has changed. `soon`: a person is waiting for it.
  request(soon = false) {
    if (this.timer !== undefined && !(soon && !this.moving)) return;
    this.schedule(this.moving || soon ? 0 : QUIET_MS);
  }

  // A quiet moment may change nothing on the page: then the browser must not even begin a frame.
  schedule(delay) {
    clearTimeout(this.timer);
    const draw = () => this.frame(performance.now());
    this.timer = setTimeout(() => (this.moving ? requestAnimationFrame(draw) : draw()), delay);
  }

  frame(now) {
    this.timer = undefined;
    this.moving = this.draw(now);
    if (this.moving) this.schedule(MOVING_MS - 10);  // the rest is the wait for the next frame
  }
}
