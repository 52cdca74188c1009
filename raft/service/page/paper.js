// The Raft paper's Figure 16, in ms. bench/election/paper.py has the same figures, and says how they
// were read off.

const SHARES = [0, 0.1, 0.25, 0.5, 0.75, 0.9, 0.95, 0.99, 1];

// For each range of timeouts: min, p10, p25, p50, p75, p90, p95, p99, max, mean.
export const FIGURE_16 = {
  '150-150': [9865, 19969, 28492, 41104, 60665, 84934, 121426, 527967, 527967, 54279],
  '150-151': [86, 434, 737, 1199, 1943, 3132, 4007, 6013, 8231, 1536],
  '150-155': [85, 119, 154, 287, 435, 609, 764, 1242, 2143, 345],
  '150-175': [84, 107, 121, 141, 164, 291, 314, 467, 610, 164],
  '150-200': [87, 110, 125, 146, 167, 194, 296, 352, 512, 156],
  '150-300': [93, 125, 144, 171, 208, 244, 265, 415, 603, 181],
  '100-200': [66, 85, 100, 120, 145, 166, 182, 277, 335, 125.4],
  '50-100': [37, 48, 56, 67, 79, 96, 120, 169, 253, 71.3],
  '25-50': [24, 31, 35, 43, 52, 74, 83, 119, 276, 47.9],
  '12-24': [15, 20, 24, 30, 42, 53, 67, 87, 152, 34.7],
};

// What the paper measured with this range of timeouts; undefined if it did not.
export function paperFigures(range) {
  const row = FIGURE_16[range];
  return row && { points: SHARES.map((share, i) => ({ share, ms: row[i] })),
    p50: row[3], p99: row[7], mean: row[9] };
}

// The share of the paper's elections that took at most `ms`.
export function shareWithin(points, ms) {
  if (ms <= points[0].ms) return 0;
  const next = points.findIndex((point) => point.ms > ms);
  if (next < 0) return 1;
  const [a, b] = [points[next - 1], points[next]];
  return a.share + (b.share - a.share) * Math.log(ms / a.ms) / Math.log(b.ms / a.ms);
}
