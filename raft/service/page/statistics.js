// The same calculations as bench/election/statistics.py: the page and the benchmark must report the
// same figures for the same times.

// The quantile `share` of ordered samples, interpolated linearly.
export function quantile(ordered, share) {
  const place = share * (ordered.length - 1);
  const below = Math.floor(place);
  const above = Math.min(below + 1, ordered.length - 1);
  return ordered[below] + (ordered[above] - ordered[below]) * (place - below);
}

// The figures of at least one sample.
export function summarize(samples) {
  const ordered = Float64Array.from(samples).sort();
  const mean = ordered.reduce((sum, sample) => sum + sample, 0) / ordered.length;
  return { count: ordered.length, p50: quantile(ordered, 0.5), p99: quantile(ordered, 0.99), mean };
}
