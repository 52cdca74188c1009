// Starts the page: a document with a recording replays it, any other shows a live cluster.
import { byId } from './elements.js';
import { Live } from './live.js';
import { replay } from './player.js';

const recording = byId('recording');
document.body.className = recording ? 'replay' : 'live';
if (recording) replay(recording.textContent);
else new Live(document.documentElement.outerHTML);
