// Starts the page: a document with a recording replays it, any other shows a live cluster.
import { byId } from './elements.js';
import { Live } from './live.js';
import { Player } from './player.js';

const recording = byId('recording');
document.body.className = recording ? 'replay' : 'live';
if (recording) new Player(recording.textContent);
else new Live();
